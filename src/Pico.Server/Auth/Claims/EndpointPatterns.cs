using System.Diagnostics.CodeAnalysis;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Auth.Claims;

/// <summary>
/// The claim <c>pico.endpoints</c>: endpoint IDs, and prefixes with one <c>*</c> at the end (<c>team-a-*</c>; <c>*</c> alone is every endpoint).
/// </summary>
internal sealed class EndpointPatterns
{
    private readonly HashSet<string>.AlternateLookup<ReadOnlySpan<char>> _exact;
    private readonly HashSet<string>.AlternateLookup<ReadOnlySpan<char>> _named;
    private readonly string[] _prefixes;
    private readonly bool _all;
    private Func<ReadOnlySpan<char>, bool>? _isListed; // set once, by Following

    private EndpointPatterns(IEnumerable<string> exact, string[] prefixes, bool all, IEnumerable<string>? named = null)
    {
        _exact = ToSet(exact);
        _named = named is null ? _exact : ToSet(named);
        (_prefixes, _all) = (prefixes, all);
    }

    /// <summary>Every endpoint: a token without the claim.</summary>
    public static EndpointPatterns All { get; } = new([], [], all: true);

    /// <summary>No endpoint.</summary>
    public static EndpointPatterns None { get; } = new([], [], all: false);

    /// <summary>Names in full each ID that <paramref name="isListed"/> accepts at the moment of the question. It has no <see cref="Items"/>.</summary>
    public static EndpointPatterns Following(Func<ReadOnlySpan<char>, bool> isListed) => new([], [], all: false) { _isListed = isListed };

    /// <summary>Reads the claim's values; false with what is wrong if one is neither an endpoint ID nor a prefix.</summary>
    public static bool TryParse(IReadOnlyCollection<string> values, [NotNullWhen(true)] out EndpointPatterns? patterns, out string wrong)
    {
        var exact = new List<string>(values.Count);
        var prefixes = new List<string>();
        patterns = null;
        wrong = "";
        foreach (var value in values)
        {
            var isPrefix = value.EndsWith('*');
            var text = (isPrefix ? value[..^1] : value).ToLowerInvariant();
            // What stands before the star must be able to begin an endpoint ID.
            if (!(isPrefix ? text.Length == 0 || EndpointId.IsValid(text + "a") : EndpointId.IsValid(text)))
            {
                wrong =
                    $"pico.endpoints contains '{(value.Length > 80 ? value[..80] : value)}', "
                    + $"which is neither an endpoint ID ({EndpointId.Rule}) nor a prefix such as 'team-a-*'";
                return false;
            }

            (isPrefix ? prefixes : exact).Add(text);
        }

        patterns = new EndpointPatterns(exact, [.. prefixes], all: false);
        return true;
    }

    /// <summary>Reads <paramref name="values"/>; null if they are null or invalid.</summary>
    public static EndpointPatterns? ParseOrNull(string[]? values) => values is not null && TryParse(values, out var patterns, out _) ? patterns : null;

    /// <summary>True if <paramref name="endpointId"/>, in either case, is among them. Allocates nothing.</summary>
    public bool Permit(ReadOnlySpan<char> endpointId)
    {
        if (_all || _exact.Contains(endpointId) || _isListed?.Invoke(endpointId) == true)
            return true;
        foreach (var prefix in _prefixes)
        {
            if (endpointId.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
                return true;
        }

        return false;
    }

    /// <summary>True if <paramref name="endpointId"/>, in either case, is named in full, not only by a prefix or by everything.</summary>
    public bool Name(ReadOnlySpan<char> endpointId) => _isListed?.Invoke(endpointId) ?? _named.Contains(endpointId);

    /// <summary>The endpoints that both permit. The result names an ID only if this does, since a name opens what a prefix does not.</summary>
    public EndpointPatterns NarrowedBy(EndpointPatterns other)
    {
        var exact = _exact.Set.Concat(other._exact.Set).Where(id => Permit(id) && other.Permit(id)).ToArray();
        var prefixes = _prefixes.Concat(other._prefixes).Where(prefix => Covers(prefix) && other.Covers(prefix)).Distinct();
        return new(exact, [.. prefixes], _all && other._all, exact.Where(id => Name(id)));
    }

    /// <summary>These endpoints and <paramref name="ids"/>, which the result names in full.</summary>
    public EndpointPatterns With(string[] ids) => ids.Length == 0 ? this : new(_exact.Set.Concat(ids), _prefixes, _all, _named.Set.Concat(ids));

    /// <summary>The IDs and prefixes as a claim has them; <c>*</c> for every endpoint.</summary>
    public IEnumerable<string> Items => _all ? ["*"] : _exact.Set.Concat(_prefixes.Select(p => p + "*"));

    /// <summary>True if both have the same IDs and prefixes, in any order, and name the same IDs in full.</summary>
    public bool IsSameAs(EndpointPatterns other) =>
        _isListed == other._isListed && _named.Set.SetEquals(other._named.Set) && Items.ToHashSet().SetEquals(other.Items);

    /// <summary>For people.</summary>
    public override string ToString() => _all ? "every endpoint" : string.Join(", ", Items.DefaultIfEmpty("no endpoint"));

    private bool Covers(string prefix) => _all || Array.Exists(_prefixes, own => prefix.StartsWith(own, StringComparison.Ordinal));

    private static HashSet<string>.AlternateLookup<ReadOnlySpan<char>> ToSet(IEnumerable<string> ids) =>
        new HashSet<string>(ids, StringComparer.OrdinalIgnoreCase).GetAlternateLookup<ReadOnlySpan<char>>();
}

using System.Buffers;
using Pico.Agent.Endpoints;
using Pico.Agent.Proxying;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Core.Endpoints;
using Pico.Tunnel.Protocol;

namespace Pico.AgentCommands.Endpoints;

/// <summary>One entry of the endpoints file as it was written, right or wrong. A value that could not be read is empty.</summary>
internal sealed class WrittenEndpoint(IReadOnlyList<(string Key, string Value)> values)
{
    private static readonly string[] Limits = [SettingDefinition.Until, SettingDefinition.Allow, "access"];
    private static readonly char[] Marks = [' ', '\t', '"', '\'', '[', ']', '{', '}'];
    private static readonly SearchValues<char> Separators = SearchValues.Create(" \t\"'[]{},:/=");

    private IReadOnlyList<(string Key, string Value)> Values => values;

    /// <summary>Its ID; null if it has none that is valid.</summary>
    public string? Id { get; } = values.Where(v => v.Key == "id").Select(v => EndpointId.TryNormalize(v.Value, out var id) ? id : null).FirstOrDefault();

    /// <summary>Its <c>access</c>. A rule that cannot be read admits nobody.</summary>
    public AccessRule Access => values.Where(v => v.Key == "access")
        .Select(v => AccessRule.TryParse(v.Value, out var rule) ? rule : AccessRule.Nobody)
        .DefaultIfEmpty(AccessRule.OfPort).Aggregate((all, rule) => all.And(rule));

    /// <summary>Parses <c>ID/ADDRESS?SETTINGS</c> without validation.</summary>
    public static WrittenEndpoint OfText(string text)
    {
        var parts = text.Split(['?', '&']);
        var (id, address) = Cut(parts[0], '/');
        var settings = parts[1..].Select(setting => Cut(setting, '=')).Select(setting => (setting.Key, Uri.UnescapeDataString(setting.Value)));
        return new([("id", id), ("address", address), .. settings]);
    }

    /// <summary>Leniently parses an item that is not valid YAML.</summary>
    public static WrittenEndpoint OfLines(IEnumerable<string> lines)
    {
        string[] bare = [.. lines.Select(line => line.Split(" #")[0].TrimStart(' ', '\t', '-').Trim(Marks)).Where(line => line is not ("" or ['#', ..]))];
        var isText = bare is [var only] && only.Split(':')[0].Contains('/', StringComparison.Ordinal);
        return isText ? OfText(bare[0]) : new([.. bare.Select(line => Cut(line, ':')).Select(pair => (pair.Key.Trim(Marks), pair.Value.Trim(Marks)))]);
    }

    /// <summary>
    /// Repairs extra or missing YAML hyphens. An entry without ID and address joins the previous entry, and a second <c>id</c> starts a new entry.
    /// </summary>
    public static List<WrittenEndpoint> MendHyphens(IEnumerable<WrittenEndpoint> entries)
    {
        var groups = new List<List<(string Key, string Value)>>();
        foreach (var entry in entries)
        {
            if (groups.Count == 0 || entry.Values.Any(pair => pair.Key is "id" or "address"))
                groups.Add([]);
            foreach (var pair in entry.Values)
            {
                if (pair.Key == "id" && groups[^1].Exists(other => other.Key == "id"))
                    groups.Add([]);
                groups[^1].Add(pair);
            }
        }

        return groups.ConvertAll(group => new WrittenEndpoint(group));
    }

    /// <summary>True if this entry is for the endpoint <paramref name="id"/>. An entry without an ID matches every endpoint that it mentions.</summary>
    public bool IsFor(string id) => Id is null ? values.Any(pair => Mentions($"{pair.Key} {pair.Value}", id)) : Id == id;

    /// <summary>
    /// Returns <paramref name="spec"/> restricted by this entry's limits (<c>until</c>, <c>allow</c> and <c>access</c>).
    /// Returns null, which withdraws the endpoint, if a limit is unreadable or the address differs. Other mistakes change nothing.
    /// </summary>
    public EndpointSpec? Narrow(EndpointSpec spec) =>
        values.Aggregate((EndpointSpec?)spec, (left, pair) => left is null ? null : Narrow(left, pair.Key, pair.Value));

    private static EndpointSpec Within(EndpointSpec spec, DateTimeOffset? until, AccessRule access) => spec with
    {
        Until = spec.Until is null || until < spec.Until ? until : spec.Until,
        Policy = access.Restricts ? spec.Policy with { Access = spec.Policy.Access.Restricts ? spec.Policy.Access.And(access) : access } : spec.Policy,
    };

    private static EndpointSpec? Narrow(EndpointSpec spec, string key, string value) => key switch
    {
        SettingDefinition.Until => Timestamp.TryParse(value, out var until) ? Within(spec, until, AccessRule.OfPort) : null,
        "access" => AccessRule.TryParse(value, out var access) ? Within(spec, null, access) : null,
        SettingDefinition.Allow when spec.Allow is { } known =>
            AllowList.Parse(value, out _) is { } list && Common(known, list) is { } both ? spec with { Target = new ProxyTarget(both) } : null,
        "address" => ServiceAddress.TryParse(value, out var address) is null && LeadsElsewhere(address!, spec) ? null : spec,
        _ => !AgentSettings.EndpointKeys.Contains(key) && Limits.Contains(Spelling.Nearest(key, AgentSettings.EndpointKeys)) ? null : spec,
    };

    // Intersects two allow lists. Returns the rules that both lists cover, or null if there are none.
    private static AllowList? Common(AllowList known, AllowList list)
    {
        return known.IsNarrowedBy(list) ? AllowList.Parse(string.Join('+', Covered(known, list).Union(Covered(list, known))), out _) : known;

        static IEnumerable<string> Covered(AllowList one, AllowList other) => one.Rules.Except(one.RulesBeyond(other).Select(rule => $"{rule}"));
    }

    private static bool LeadsElsewhere(ServiceAddress address, EndpointSpec spec) => spec.Target.Match(
        service => !address.Host.Equals(service.Host, StringComparison.OrdinalIgnoreCase) || (address.Port > 0 && address.Port != service.Port),
        _ => !address.IsProxy,
        _ => true);

    private static bool Mentions(string text, string id)
    {
        foreach (var word in text.AsSpan().SplitAny(Separators))
        {
            if (text.AsSpan(word).Equals(id, StringComparison.OrdinalIgnoreCase))
                return true;
        }

        return false;
    }

    private static (string Key, string Value) Cut(string text, char mark) => text.Split(mark, 2) is [var key, var value] ? (key, value) : (text, "");
}

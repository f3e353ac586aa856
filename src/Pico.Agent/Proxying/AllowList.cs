using System.Net;
using Pico.Core.Addresses;

namespace Pico.Agent.Proxying;

/// <summary>The destinations that a proxy endpoint connects to. It is pure: it asks no resolver and opens no socket.</summary>
internal sealed class AllowList : IEquatable<AllowList>
{
    private const int MaxRules = 1000;

    private readonly AllowRule[] _rules;

    private AllowList(AllowRule[] rules) => _rules = rules;

    /// <summary>The rules as people write them; at least one.</summary>
    public IReadOnlyList<string> Rules => Array.ConvertAll(_rules, rule => rule.ToString());

    /// <summary>Reads rules that <c>+</c>, commas or spaces separate. Returns null and the reason in <paramref name="error"/> if one is wrong.</summary>
    public static AllowList? Parse(string text, out string? error)
    {
        var texts = text.Replace('+', ' ').Replace(',', ' ').Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        error = texts.Length switch
        {
            0 => $"the allow list is empty: specify destinations such as {AllowRule.Examples}",
            > MaxRules => $"the allow list has {texts.Length} rules: the maximum is {MaxRules}",
            _ => null,
        };
        var rules = new AllowRule[texts.Length];
        for (var i = 0; i < rules.Length && error is null; i++)
            rules[i] = AllowRule.Parse(texts[i], out error)!;
        return error is null ? new AllowList(rules) : null;
    }

    /// <summary>
    /// True if some rule could allow <paramref name="name"/>: by the name, or by an address that it may have.
    /// The agent resolves no other name, since a look-up alone carries data to whoever owns the domain.
    /// </summary>
    public bool MayResolve(string name, int port) =>
        Array.Exists(_rules, rule => rule.Ports.Contains(port) && (rule.Network is not null || rule.HasName(name)));

    /// <summary>
    /// Returns the name to pass to the resolver. It ends in a dot if all matching rules do. The client's trailing dot counts only if no name rule matches.
    /// The dot matters because <c>db.shop</c> may mean a Kubernetes Service, and <c>db.shop.</c> a stranger's domain.
    /// </summary>
    public string NameToResolve(Destination destination)
    {
        var rules = Array.FindAll(_rules, rule => rule.Ports.Contains(destination.Port) && rule.HasName(destination.Name));
        var isAbsolute = rules.Length > 0 ? Array.TrueForAll(rules, rule => rule.IsAbsolute) : destination.IsAbsolute;
        return isAbsolute ? $"{destination.Name}." : destination.Name!;
    }

    /// <summary>True if a rule has <paramref name="name"/> in full, not by a wildcard, and <paramref name="port"/>.</summary>
    public bool HasExactName(string name, int port) => Array.Exists(_rules, rule => rule.Ports.Contains(port) && rule.Name == name);

    /// <summary>True if the agent may connect to <paramref name="address"/> for <paramref name="destination"/>.</summary>
    /// <param name="destination">What the client has asked for.</param>
    /// <param name="address">The destination's own address, or one that its name has now.</param>
    /// <param name="isOwnPort">True if the agent itself listens at that address and port.</param>
    public bool Allows(Destination destination, IPAddress address, bool isOwnPort = false)
    {
        address = Destination.Unmap(address);
        var isGuarded = isOwnPort || GuardedAddresses.Contains(address);
        foreach (var rule in _rules)
        {
            var hasHost = isGuarded ? rule.IsOneAddress && rule.HasAddress(address) : rule.HasAddress(address) || rule.HasName(destination.Name);
            if (hasHost && rule.Ports.Contains(destination.Port))
                return true;
        }

        return false;
    }

    /// <summary>The rules that name exactly one address, for which <paramref name="isMeant"/> holds.</summary>
    public IEnumerable<string> RulesFor(Func<IPAddress, bool> isMeant) =>
        _rules.Where(rule => rule.IsOneAddress && isMeant(rule.Network!.Value.BaseAddress)).Select(rule => rule.ToString());

    /// <summary>True if <paramref name="other"/> lacks one of these rules, and has no wider one in its place.</summary>
    public bool IsNarrowedBy(AllowList? other) =>
        other is null || !Array.TrueForAll(_rules, rule => Array.Exists(other._rules, wider => wider.Covers(rule)));

    /// <summary>
    /// Returns the rules that may allow more than <paramref name="other"/> does.
    /// An address at <paramref name="ownPort"/> is covered only by a single-address rule.
    /// A name with a final dot and one without do not cover each other: <c>db.shop</c> may mean a Service, and <c>db.shop.</c> a stranger's domain.
    /// </summary>
    public IEnumerable<AllowRule> RulesBeyond(AllowList other, int ownPort = 0) =>
        from rule in _rules
        let mayBeOwnPort = rule.IsOneAddress && rule.Ports.Contains(ownPort)
        where !Array.Exists(other._rules, wider => wider.Covers(rule) && wider.IsAbsolute == rule.IsAbsolute && (wider.IsOneAddress || !mayBeOwnPort))
        select rule;

    /// <inheritdoc/>
    public bool Equals(AllowList? other) => other is not null && _rules.AsSpan().SequenceEqual(other._rules);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as AllowList);

    /// <inheritdoc/>
    public override int GetHashCode() => _rules[0].GetHashCode();

    /// <summary>Formats the list for <see cref="Parse"/>.</summary>
    public override string ToString() => string.Join('+', Rules);
}

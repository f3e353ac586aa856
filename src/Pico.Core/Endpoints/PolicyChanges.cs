namespace Pico.Core.Endpoints;

/// <summary>Decides whether a change of an <see cref="EndpointPolicy"/> widens or narrows access to the customer's service.</summary>
public static class PolicyChanges
{
    /// <summary>Each setting's name and rule. The rules compare whole policies, not single values.</summary>
    public static IEnumerable<(string Name, ChangeRule Rule)> Rules => SettingTable.All.Select(setting => (setting.Name, setting.Effect));

    /// <summary>
    /// Creates the rule that a shorter time-out narrows access.
    /// Zero means no limit. Setting an unset time-out widens access, since the server's default may be shorter.
    /// </summary>
    internal static ChangeRule OfTimeout(Func<EndpointPolicy, TimeSpan?> get) => ChangeRule.Limit<EndpointPolicy>(
        (before, after) => get(after) != TimeSpan.Zero && (get(before) == TimeSpan.Zero || get(after) < get(before)));

    /// <summary>True if <paramref name="rule"/> admits no client that <paramref name="outer"/> refuses.</summary>
    internal static bool IsWithin(AccessRule rule, AccessRule outer)
    {
        var asksAsMuch = !outer.NeedsToken || (rule.NeedsToken && (outer.TakesBasic || !rule.TakesBasic));
        var hasNoOtherNetwork = outer.Networks is not { } networks
            || rule.Networks?.All(inner => networks.Any(other => other.PrefixLength <= inner.PrefixLength && other.Contains(inner.BaseAddress))) == true;
        return rule.Networks is [] || (asksAsMuch && hasNoOtherNetwork && (outer.PassesPreflights || !rule.PassesPreflights));
    }
}

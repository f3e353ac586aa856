using Pico.Options.Definitions;

namespace Pico.Options.Endpoints;

/// <summary>What a change of an <see cref="EndpointPolicy"/> does to the vendor's access.</summary>
public static class PolicyChanges
{
    /// <summary>Each setting's name and rule. The rules compare whole policies, not single values.</summary>
    public static IEnumerable<(string Name, ChangeRule Rule)> Rules => SettingTable.All.Select(setting => (setting.Name, setting.Effect));

    /// <summary>
    /// Creates the rule for a time-out. Zero means no limit. An unset time-out uses the server's default, which may be shorter than a new value.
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

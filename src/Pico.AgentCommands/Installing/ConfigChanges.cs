using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Configuration.Loading;
using Pico.Options;
using Pico.Options.Endpoints;

namespace Pico.AgentCommands.Installing;

/// <summary>What a change does to the vendor's access.</summary>
internal enum Effect
{
    /// <summary>It neither widens nor narrows it.</summary>
    Changes,

    /// <summary>It takes something away.</summary>
    Narrows,

    /// <summary>It lets more in, or for longer, or records less.</summary>
    Widens,
}

/// <summary>One difference between two configurations, in words.</summary>
internal readonly record struct Change(Effect Effect, string Text)
{
    /// <summary>As <c>install</c> prints it.</summary>
    public override string ToString() =>
        $"{(Effect == Effect.Widens ? "WIDENS" : Effect == Effect.Narrows ? "narrows" : "changes"),-9}{PrintableText.Of(Text)}";
}

/// <summary>Compares the configuration that is installed with a new one. It is pure, and shows no secret. What may widen access counts as widening.</summary>
internal static class ConfigChanges
{
    /// <summary>The change of a secret, which each new invitation brings.</summary>
    public static Change NewToken { get; } = new(Effect.Changes, "token is replaced");

    /// <summary>All differences. The endpoints of an endpoints file must be among the settings' own.</summary>
    public static List<Change> Compare(AgentSettings before, AgentSettings after, DateTimeOffset now)
    {
        var changes = new List<Change>();
        var (old, next) = (before.Agent.Endpoints, after.Agent.Endpoints);
        foreach (var spec in next)
        {
            if (old.FirstOrDefault(other => other.Id == spec.Id) is { } known)
                changes.AddRange(OfEndpoint(known, spec).Select(change => change with { Text = $"{spec.Id}: {change.Text}" }));
            else
                changes.Add(new(spec.Until <= now ? Effect.Changes : Effect.Widens, $"{spec.Id} is new: {Describe(spec)}"));
        }

        changes.AddRange(old.ExceptBy(next.Select(spec => spec.Id), spec => spec.Id).Select(spec => new Change(Effect.Narrows, $"{spec.Id} is removed")));
        foreach (var (name, was, becomes) in OptionsFile.Compare(AgentSettings.Definitions, before, after).Where(option => option.Name != "endpoints"))
        {
            // Two secrets look alike, and certificates are too long for a line.
            var isShown = was != becomes && name != AgentSettings.ServerCa;
            var text = isShown ? FromTo(name, was, becomes) : $"{name} is {(was.Length == 0 ? "new" : becomes.Length == 0 ? "removed" : "replaced")}";
            changes.Add(new(EffectOf(name, before, after), text));
        }

        return changes;
    }

    private static IEnumerable<Change> OfEndpoint(EndpointSpec before, EndpointSpec after)
    {
        if (!before.Target.Equals(after.Target, StringComparison.OrdinalIgnoreCase))
            yield return new(Effect.Widens, FromTo("address", Describe(before with { Until = null }), Describe(after with { Until = null })));
        if (before.Until != after.Until)
            yield return new(Narrower(before.Until is null || after.Until < before.Until), FromTo("until", before.UntilText, after.UntilText));
        if (before.Allow is { } was && after.Allow is { } list)
        {
            if (string.Join(", ", list.RulesBeyond(was)) is [_, ..] added)
                yield return new(Effect.Widens, $"allow gains {added}");
            if (string.Join(", ", was.RulesBeyond(list)) is [_, ..] removed)
                yield return new(Effect.Narrows, $"allow loses {removed}");
        }

        var (rule, nextRule) = (before.Policy.Access, after.Policy.Access);
        if (rule != nextRule)
            yield return new(Narrower(IsWithin(nextRule, rule)), FromTo("access", $"{rule}", $"{nextRule}"));
        if (OtherSettings(before) is var settings && OtherSettings(after) is var nextSettings && settings != nextSettings)
        {
            var skipsCheck = after.Tls is { Insecure: true } && before.Tls is not { Insecure: true };
            // The vendor's requests then act with a credential of the customer.
            var showsOtherKey = after.Tls is { KeyFile: [_, ..] key } tls && (key, tls.CertificateFile) != (before.Tls?.KeyFile, before.Tls?.CertificateFile);
            yield return new(skipsCheck || showsOtherKey ? Effect.Widens : Effect.Changes, FromTo("settings", settings, nextSettings));
        }
    }

    private static Effect EffectOf(string name, AgentSettings before, AgentSettings after) => name switch
    {
        "server" when after.Agent.Servers.Except(before.Agent.Servers).Any() => Effect.Widens,
        "server-tls.ca-file" or AgentSettings.ServerCa or "server-tls.server-name" => Effect.Widens,
        "server-tls.insecure" when after.Agent.ServerTls.Insecure => Effect.Widens,
        "http-proxy" when after.Agent.HttpProxy.Url is "" or HttpProxySettings.None => Effect.Widens,
        "endpoints-file" when after.EndpointsFile.Length > 0 => Effect.Widens,
        "bind-addr" when after.Agent.BindAddress.Length > 0 => Effect.Widens,
        "connection-log" when after.Agent.ConnectionLog.Length == 0 => Effect.Widens,
        "grace-period" => Narrower(after.Agent.GracePeriod < before.Agent.GracePeriod),
        "max-bandwidth" => Narrower(after.Agent.MaxBandwidth > 0 && (before.Agent.MaxBandwidth == 0 || after.Agent.MaxBandwidth < before.Agent.MaxBandwidth)),
        _ => Effect.Changes,
    };

    private static bool IsWithin(AccessRule rule, AccessRule outer)
    {
        var asksAsMuch = !outer.NeedsToken || (rule.NeedsToken && (outer.TakesBasic || !rule.TakesBasic));
        var hasNoOtherNetwork = outer.Networks is not { } networks
            || rule.Networks?.All(inner => networks.Any(other => other.PrefixLength <= inner.PrefixLength && other.Contains(inner.BaseAddress))) == true;
        return rule.Networks is [] || (asksAsMuch && hasNoOtherNetwork && (outer.PassesPreflights || !rule.PassesPreflights));
    }

    private static string OtherSettings(EndpointSpec spec) =>
        $"{spec with { Until = null, Allow = null, Policy = spec.Policy with { Access = AccessRule.OfPort } }}".Split('?', 2) is [_, var query] ? query : "";

    private static string Describe(EndpointSpec spec) =>
        spec.Target + (spec.Allow is { } allow ? $" to {string.Join(", ", allow.Rules)}" : "") + (spec.UntilText is { } until ? $" until {until}" : "");

    private static Effect Narrower(bool isNarrower) => isNarrower ? Effect.Narrows : Effect.Widens;

    private static string FromTo(string name, string? before, string? after) =>
        $"{name} {(before is null or "" ? "(none)" : before)} → {(after is null or "" ? "(none)" : after)}";
}

using System.Text;
using Pico.Agent.Endpoints;
using Pico.AgentCommands.Endpoints;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Core.Net;

namespace Pico.AgentCommands.Installing;

/// <summary>One difference between two configurations, in words.</summary>
internal readonly record struct Change(Effect Effect, string Text)
{
    /// <summary>Formats the change for the output of <c>install</c>.</summary>
    public override string ToString() =>
        $"{(Effect == Effect.Widens ? "WIDENS" : Effect == Effect.Narrows ? "narrows" : "changes"),-9}{PrintableText.Of(Text)}";
}

/// <summary>
/// Puts a configuration, or its differences from an earlier configuration, into words. It shows no secret.
/// Each option and endpoint setting declares the
/// effect of its change (<see cref="ChangeRule"/>), and <see cref="KnownFiles"/> judges the files that they name.
/// </summary>
internal static class ConfigChanges
{
    /// <summary>The difference that is reported for a replaced token, as in a new file from <c>pico invite</c>.</summary>
    public static Change NewToken { get; } = new(Effect.Changes, "token is replaced");

    /// <summary>All differences, also of the endpoints in an endpoints file.</summary>
    public static List<Change> Compare(AgentSettings before, AgentSettings after, DateTimeOffset now)
    {
        var changes = new List<Change>();
        var (old, next) = (AllEndpoints.Of(before), AllEndpoints.Of(after));
        var ownPort = BindAddress.TryParse(after.Agent.BindAddress, out var own) ? own.EndPoint.Port : 0;
        foreach (var spec in next)
        {
            var hasEnded = spec.Until <= now;
            if (old.FirstOrDefault(other => other.Id == spec.Id) is not { } known)
                changes.Add(new(hasEnded ? Effect.Changes : Effect.Widens, $"{spec.Id} is new: {Describe(spec)}"));
            else if (known.Until <= now && !hasEnded) // install asks for no consent when an already expired endpoint is added, so it must ask now
                changes.Add(new(Effect.Widens, $"{spec.Id} expired at {known.UntilText}, but will be served again: {Describe(spec)}"));
            else
                changes.AddRange(OfEndpoint(known, spec, ownPort).Select(change => change with { Text = $"{spec.Id}: {change.Text}" }));
        }

        changes.AddRange(old.ExceptBy(next.Select(spec => spec.Id), spec => spec.Id).Select(spec => new Change(Effect.Narrows, $"{spec.Id} is removed")));
        foreach (var (name, was, becomes, effect) in CompareOptions(before, after))
        {
            // Values are omitted for secrets, which look identical when redacted, and for certificates, which are too long.
            var isShown = was != becomes && name != AgentSettings.ServerCa;
            var text = isShown ? FromTo(name, was, becomes) : $"{name} is {(was.Length == 0 ? "new" : becomes.Length == 0 ? "removed" : "replaced")}";
            changes.Add(new(effect, text));
        }

        return changes;
    }

    /// <summary>Lists everything that <paramref name="settings"/> let the vendor do. Used when there is no earlier file to compare with.</summary>
    public static IEnumerable<string> Describe(string service, AgentSettings settings)
    {
        yield return $"{service} will let {Describe(settings.Agent.Servers)} reach:";
        foreach (var spec in AllEndpoints.Of(settings))
            yield return $"  {spec.Id}: {Describe(spec)}";
        yield return "Other settings:";
        if (settings.Agent.ConnectionLog.Length == 0)
            yield return "  connection-log (none), so connections are not logged";
        foreach (var option in CompareOptions(new(), settings).Where(option => option.Name is not ("server" or "token")))
            yield return $"  {option.Name} {(option.Name == AgentSettings.ServerCa ? "(certificates)" : option.After)}";
    }

    /// <summary>Formats the servers with Punycode names, so that look-alike letters cannot disguise a stranger's domain.</summary>
    public static string Describe(IEnumerable<Uri> servers) =>
        string.Join(", ", servers.Select(server => $"{server.Scheme}://{HostName.Authority(server)}{server.AbsolutePath.TrimEnd('/')}"));

    /// <summary>Formats an endpoint's address with its host in Punycode.</summary>
    public static string AddressOf(EndpointSpec spec) =>
        spec.Service is { } service ? (spec with { Target = service with { Host = HostName.ToAscii(service.Host) } }).Url : spec.Url;

    // The option http-proxy is redacted because of its password. The administrator must see its host, so show the address without the login.
    private static IEnumerable<OptionChange> CompareOptions(AgentSettings before, AgentSettings after) =>
        from option in OptionsFile.Compare(AgentSettings.Definitions, before, after)
        where option.Name != "endpoints"
        select option.Name switch
        {
            "http-proxy" => option with { Before = ProxyOf(before), After = ProxyOf(after) },
            "server" => option with { Before = Describe(before.Agent.Servers), After = Describe(after.Agent.Servers) },
            _ => option,
        };

    private static string ProxyOf(AgentSettings settings) =>
        settings.Agent.HttpProxy.Url is var url && url is not ("" or ProxyChoice.None) && HttpProxy.TryParse(url, out var proxy, out _)
            ? Describe([proxy.Address])
            : url;

    private static IEnumerable<Change> OfEndpoint(EndpointSpec before, EndpointSpec after, int ownPort)
    {
        if (before.Url != after.Url && !Ascii.EqualsIgnoreCase(before.Url, after.Url))
            yield return new(Effect.Widens, FromTo("address", AddressOf(before), AddressOf(after)));
        var (old, next) = (SettingsOf(before), SettingsOf(after));
        foreach (var (name, rule, value) in SettingDefinition.All.Where(setting => old.GetValueOrDefault(setting.Name) != next.GetValueOrDefault(setting.Name)))
        {
            if (name != SettingDefinition.Allow || before.Allow is not { } was || after.Allow is not { } list)
            {
                yield return new(rule.Evaluate(value(before), value(after)), FromTo(name, old.GetValueOrDefault(name), next.GetValueOrDefault(name)));
                continue;
            }

            // A changed allow list can both widen and narrow access.
            if (string.Join(", ", list.RulesBeyond(was, ownPort)) is [_, ..] added)
                yield return new(Effect.Widens, $"allow gains {added}");
            if (string.Join(", ", was.RulesBeyond(list)) is [_, ..] removed)
                yield return new(Effect.Narrows, $"allow loses {removed}");
        }
    }

    private static Dictionary<string, string> SettingsOf(EndpointSpec spec) =>
        ($"{spec}".Split('?', 2) is [_, var query] ? query.Split('&') : [])
            .Select(setting => setting.Split('=', 2))
            .ToDictionary(parts => parts[0], parts => Uri.UnescapeDataString(parts[1]));

    private static string Describe(EndpointSpec spec)
    {
        var destinations = spec.Allow is { } allow ? $" to {string.Join(", ", allow.Rules)}" : "";
        var end = spec.UntilText is { } until ? $" until {until}" : "";
        var others = SettingsOf(spec)
            .Where(setting => setting.Key is not (SettingDefinition.Allow or SettingDefinition.Until))
            .Select(setting => $", {setting.Key} {setting.Value}");
        return AddressOf(spec) + destinations + end + string.Concat(others);
    }

    private static string FromTo(string name, string? before, string? after) =>
        $"{name} {(before is null or "" ? "(none)" : before)} → {(after is null or "" ? "(none)" : after)}";
}

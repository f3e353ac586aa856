using Pico.Options.Definitions;
using Pico.Options.Endpoints;

namespace Pico.Agent.Endpoints;

/// <summary>
/// One setting of an endpoint. <see cref="EndpointBuilder"/> accepts only the settings in <see cref="All"/>,
/// so every setting declares how changing it affects the vendor's access.
/// </summary>
/// <param name="Name">Its name in a flag's query and in a file.</param>
/// <param name="Rule">How a change of the setting affects the vendor's access.</param>
/// <param name="Value">Selects the value that <paramref name="Rule"/> compares. For a file setting, this is the path.</param>
internal sealed record SettingDefinition(string Name, ChangeRule Rule, Func<EndpointSpec, object?> Value)
{
    /// <summary>All settings, in the order in which messages list them.</summary>
    public static IReadOnlyList<SettingDefinition> All { get; } =
    [
        new("ca", ChangeRule.Widens.Naming(FileUse.Read), spec => spec.Tls?.CaFile),
        // Changing the TLS server name widens access, because it can select a different service at the same address.
        new("server-name", ChangeRule.Widens, spec => spec.Tls?.ServerName),
        new("insecure", ChangeRule.Opens<bool>(isOn => !isOn), spec => spec.Tls is { Insecure: true }),
        new("ciphers", ChangeRule.Opens<bool>(isLegacy => !isLegacy), spec => spec.Tls is { OffersLegacyCiphers: true }),
        new("client-certificate", ChangeRule.OfFile(FileUse.Login), spec => spec.Tls?.CertificateFile),
        new("client-key", ChangeRule.OfFile(FileUse.Login), spec => spec.Tls?.KeyFile),
        // Setting a health path widens access, because it causes requests that the connection log omits.
        // So does removing the check, because the endpoint is then served even while its service is unhealthy.
        new("health", ChangeRule.By<string?>("adding a TCP check sends no requests to the service", JudgeHealth), spec => spec.Health?.Path),
        // Any change widens access. A shorter interval sends more unlogged requests, and a longer one can amount to no check.
        new("health-interval", ChangeRule.Widens, spec => spec.Health?.Interval),
        new("health-timeout", OfPatience<TimeSpan>(), spec => (spec.Health ?? new()).Timeout),
        new("healthy-threshold", ChangeRule.Harmless("the service must still pass a health check"), spec => spec.Health?.HealthyThreshold),
        new("unhealthy-threshold", OfPatience<int>(), spec => (spec.Health ?? new()).UnhealthyThreshold),
        .. PolicyChanges.Rules.Select(setting => new SettingDefinition(setting.Name, setting.Rule, spec => spec.Policy)),
        // With the header, the vendor's server chooses the address that the service sees. Without it, the service sees the agent's.
        new("send-proxy", ChangeRule.Widens, spec => spec.SendProxy),
        new("allow", ChangeRule.Limit<EndpointSpec>(HasNoOtherDestination), spec => spec),
        new("until", ChangeRule.Limit<DateTimeOffset?>((before, after) => before is null || after < before), spec => spec.Until),
    ];

    // A higher time-out or threshold widens access, because an unhealthy service stays exposed for longer.
    private static ChangeRule OfPatience<T>()
        where T : IComparable<T> =>
        ChangeRule.By<T>("a lower value only detects failures sooner", (before, after) => after.CompareTo(before) > 0 ? Effect.Widens : Effect.Changes);

    private static Effect JudgeHealth(string? before, string? after) => before is null && after is "" ? Effect.Changes : Effect.Widens;

    private static bool HasNoOtherDestination(EndpointSpec before, EndpointSpec after) =>
        before.Allow is { } earlier && after.Allow is { } list && !list.RulesBeyond(earlier).Any();
}

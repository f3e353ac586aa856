using Pico.Options.Definitions;
using Pico.Options.Endpoints;

namespace Pico.Agent.Endpoints;

/// <summary>One setting of an endpoint. <see cref="EndpointBuilder"/> takes only those of <see cref="All"/>, so each has declared its effect.</summary>
/// <param name="Name">Its name in a flag's query and in a file.</param>
/// <param name="Rule">What a change of it does to the vendor's access.</param>
/// <param name="Value">What <paramref name="Rule"/> judges. For a setting that names a file, it is the path.</param>
internal sealed record SettingDefinition(string Name, ChangeRule Rule, Func<EndpointSpec, object?> Value)
{
    /// <summary>All settings, in the order in which messages list them.</summary>
    public static IReadOnlyList<SettingDefinition> All { get; } =
    [
        new("ca", ChangeRule.Widens.Naming(FileUse.Read), spec => spec.Tls?.CaFile),
        // One address may have several services, which the name tells apart.
        new("server-name", ChangeRule.Widens, spec => spec.Tls?.ServerName),
        new("insecure", ChangeRule.Opens<bool>(isOn => !isOn), spec => spec.Tls is { Insecure: true }),
        new("ciphers", ChangeRule.Opens<bool>(isLegacy => !isLegacy), spec => spec.Tls is { OffersLegacyCiphers: true }),
        new("client-certificate", ChangeRule.OfFile(FileUse.Login), spec => spec.Tls?.CertificateFile),
        new("client-key", ChangeRule.OfFile(FileUse.Login), spec => spec.Tls?.KeyFile),
        // A path is a request that the connection log does not have. Without its check, an endpoint is served although its service says no.
        new("health", ChangeRule.By<string?>("a first check that only connects sends no request", JudgeHealth), spec => spec.Health?.Path),
        // A shorter interval sends more of those requests, and a longer one can be as good as no check.
        new("health-interval", ChangeRule.Widens, spec => spec.Health?.Interval),
        new("health-timeout", OfPatience<TimeSpan>(), spec => (spec.Health ?? new()).Timeout),
        new("healthy-threshold", ChangeRule.Harmless("the service has said yes by then"), spec => spec.Health?.HealthyThreshold),
        new("unhealthy-threshold", OfPatience<int>(), spec => (spec.Health ?? new()).UnhealthyThreshold),
        .. PolicyChanges.Rules.Select(setting => new SettingDefinition(setting.Name, setting.Rule, spec => spec.Policy)),
        new("allow", ChangeRule.Limit<EndpointSpec>(HasNoOtherDestination), spec => spec),
        new("until", ChangeRule.Limit<DateTimeOffset?>((before, after) => before is null || after < before), spec => spec.Until),
    ];

    // With more patience, an endpoint is served for longer after its service has said no.
    private static ChangeRule OfPatience<T>()
        where T : IComparable<T> =>
        ChangeRule.By<T>("with less, a service only counts as down sooner", (before, after) => after.CompareTo(before) > 0 ? Effect.Widens : Effect.Changes);

    private static Effect JudgeHealth(string? before, string? after) => before is null && after is "" ? Effect.Changes : Effect.Widens;

    private static bool HasNoOtherDestination(EndpointSpec before, EndpointSpec after) =>
        before.Allow is { } earlier && after.Allow is { } list && !list.RulesBeyond(earlier).Any();
}

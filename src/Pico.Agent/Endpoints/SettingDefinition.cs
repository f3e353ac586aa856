using System.Globalization;
using Pico.Agent.Proxying;
using Pico.Core;
using Pico.Core.Endpoints;
using Pico.Core.Net;
using Pico.Options.Types;

namespace Pico.Agent.Endpoints;

/// <summary>
/// One setting of an endpoint. Parsing, writing and comparing endpoints all loop over <see cref="All"/>, so a new setting is one row.
/// The settings that servers apply have their rows in <c>SettingTable</c>.
/// </summary>
/// <param name="Name">Its name in a flag's query and in a file.</param>
/// <param name="Rule">How a change of the setting affects the vendor's access.</param>
/// <param name="Value">Selects the value that <paramref name="Rule"/> compares. For a file setting, this is the path.</param>
internal sealed record SettingDefinition(string Name, ChangeRule Rule, Func<EndpointSpec, object?> Value)
{
    /// <summary>The names of the settings that other code treats specially, because they limit access.</summary>
    public const string Allow = "allow", Until = "until";

    private static readonly HealthCheckSettings DefaultHealth = new();

    /// <summary>All settings, in the order in which messages list them.</summary>
    public static IReadOnlyList<SettingDefinition> All { get; } =
    [
        OfTls(
            "ca", ChangeRule.Widens.Naming(FileUse.Read), tls => tls.CaFile, (tls, path) => tls with { CaFile = path },
            text => text.Value.Length == 0 ? $"the '{text.Name}' setting is empty: specify the path to a PEM file" : null),
        // Changing the TLS server name widens access, because it can select a different service at the same address.
        OfTls(
            "server-name", ChangeRule.Widens, tls => tls.ServerName, (tls, name) => tls with { ServerName = name },
            text => HostName.IsValid(text.Value) ? null : $"\"{text.Value}\" is not a valid server name: specify a host name"),
        new("insecure", ChangeRule.Opens<bool>(isOn => !isOn), spec => spec.Tls is { Insecure: true })
        {
            Scope = SettingScope.Tls,
            Parse = ParseInsecure,
            Write = spec => spec.Tls is { Insecure: true } ? "true" : null,
        },
        new("ciphers", ChangeRule.Opens<bool>(isLegacy => !isLegacy), spec => spec.Tls is { OffersLegacyCiphers: true })
        {
            Scope = SettingScope.Tls,
            Parse = (spec, text) => new(
                spec with { Tls = TlsOf(spec) with { OffersLegacyCiphers = text.Value == "legacy" } },
                text.Require(text.Value is "legacy" or "modern", "use 'modern' or 'legacy'")),
            Write = spec => spec.Tls is { OffersLegacyCiphers: true } ? "legacy" : null,
        },
        OfTls(
            "client-certificate", ChangeRule.OfFile(FileUse.Login), tls => tls.CertificateFile, (tls, path) => tls with { CertificateFile = path },
            text => text.RequireLoginFile()),
        OfTls("client-key", ChangeRule.OfFile(FileUse.Login), tls => tls.KeyFile, (tls, path) => tls with { KeyFile = path }, text => text.RequireLoginFile()),
        // Setting a health path widens access, because it causes requests that the connection log omits.
        // So does removing the check, because the endpoint is then served even while its service is unhealthy.
        new("health", ChangeRule.By<string?>("adding a TCP check sends no requests to the service", EffectOfHealth), spec => spec.Health?.Path)
        {
            Scope = SettingScope.HealthCheck,
            Parse = ParseHealth,
            Write = spec => spec.Health?.Path is "" ? "tcp" : Escape(spec.Health?.Path),
        },
        // Any change widens access. A shorter interval sends more unlogged requests, and a longer one can amount to no check.
        OfDuration("health-interval", ChangeRule.Widens, health => health.Interval, (health, time) => health with { Interval = time }),
        OfDuration("health-timeout", OfPatience<TimeSpan>(), health => health.Timeout, (health, time) => health with { Timeout = time }),
        OfCount(
            "healthy-threshold", ChangeRule.Harmless("the service must still pass a health check"),
            health => health.HealthyThreshold, (health, count) => health with { HealthyThreshold = count }),
        OfCount("unhealthy-threshold", OfPatience<int>(), health => health.UnhealthyThreshold, (health, count) => health with { UnhealthyThreshold = count }),
        .. PolicyChanges.Rules.Select(setting => new SettingDefinition(setting.Name, setting.Rule, spec => spec.Policy)
        {
            Parse = ParsePolicy,
            Write = _ => null, // the policy writes itself, after the other settings
        }),
        // With the header, the vendor's server chooses the address that the service sees. Without it, the service sees the agent's.
        new("send-proxy", ChangeRule.Widens, spec => spec.SendProxy)
        {
            Scope = SettingScope.Tcp,
            Alternative = "an HTTP service gets the client's address in X-Forwarded-For",
            Parse = (spec, text) => new(
                spec with { SendProxy = text.Value == "v1" ? ProxyProtocolVersion.V1 : ProxyProtocolVersion.V2 },
                text.Require(text.Value is "v1" or "v2", "use 'v1' or 'v2'")),
            Write = spec => spec.SendProxy switch { ProxyProtocolVersion.V1 => "v1", ProxyProtocolVersion.V2 => "v2", _ => null },
        },
        new(Allow, ChangeRule.Limit<EndpointSpec>(HasNoOtherDestination), spec => spec)
        {
            Scope = SettingScope.Proxy,
            Alternative = "use the 'access' setting to restrict who can connect",
            Parse = ParseAllow,
            Write = spec => spec.Allow?.ToString(),
        },
        new(Until, ChangeRule.Limit<DateTimeOffset?>((before, after) => before is null || after < before), spec => spec.Until)
        {
            Parse = ParseUntil,
            Write = spec => spec.UntilText,
        },
    ];

    /// <summary>The endpoints that it applies to.</summary>
    public SettingScope Scope { get; init; }

    /// <summary>What to do instead, for an endpoint outside <see cref="SettingScope.Tcp"/> or <see cref="SettingScope.Proxy"/>; null if nothing helps.</summary>
    public string? Alternative { get; init; }

    /// <summary>Adds the setting to an endpoint whose ID and address are not known yet.</summary>
    public required Func<EndpointSpec, SettingText, ParsedSetting> Parse { get; init; }

    /// <summary>Returns its value as a flag's query has it, with escapes; null or empty for the default.</summary>
    public required Func<EndpointSpec, string?> Write { get; init; }

    private static SettingDefinition OfTls(
        string name, ChangeRule rule, Func<TlsSettings, string> get, Func<TlsSettings, string, TlsSettings> set, Func<SettingText, string?> check) =>
        new(name, rule, spec => spec.Tls is { } tls ? get(tls) : null)
        {
            Scope = SettingScope.Tls,
            Parse = (spec, text) => new(spec with { Tls = set(TlsOf(spec), text.Value) }, check(text)),
            Write = spec => Escape(get(TlsOf(spec))),
        };

    private static SettingDefinition OfDuration(
        string name, ChangeRule rule, Func<HealthCheckSettings, TimeSpan> get, Func<HealthCheckSettings, TimeSpan, HealthCheckSettings> set) =>
        new(name, rule, spec => get(HealthOf(spec)))
        {
            Scope = SettingScope.HealthTuning,
            Parse = (spec, text) =>
            {
                var isValid = Duration.TryParse(text.Value, out var time) && time >= TimeSpan.FromMilliseconds(100) && time <= TimeSpan.FromHours(24);
                return new(spec with { Health = set(HealthOf(spec), time) }, text.Require(isValid, "specify a duration from 100ms to 24h, such as 10s"));
            },
            Write = spec => get(HealthOf(spec)) is var time && time != get(DefaultHealth) ? $"{Number((long)time.TotalMilliseconds)}ms" : null,
        };

    private static SettingDefinition OfCount(
        string name, ChangeRule rule, Func<HealthCheckSettings, int> get, Func<HealthCheckSettings, int, HealthCheckSettings> set) =>
        new(name, rule, spec => get(HealthOf(spec)))
        {
            Scope = SettingScope.HealthTuning,
            Parse = (spec, text) =>
            {
                var isValid = int.TryParse(text.Value, NumberStyles.None, CultureInfo.InvariantCulture, out var count) && count is >= 1 and <= 100;
                return new(spec with { Health = set(HealthOf(spec), count) }, text.Require(isValid, "specify a number from 1 to 100"));
            },
            Write = spec => get(HealthOf(spec)) is var count && count != get(DefaultHealth) ? Number(count) : null,
        };

    private static ParsedSetting ParseInsecure(EndpointSpec spec, SettingText text)
    {
        var isValid = OptionTypes.Switch.TryParse(text.Value, out var isOn);
        return new(spec with { Tls = TlsOf(spec) with { Insecure = isOn } }, text.Require(isValid, "use true or false"));
    }

    private static ParsedSetting ParseHealth(EndpointSpec spec, SettingText text)
    {
        var isTcp = text.Value.Equals("tcp", StringComparison.OrdinalIgnoreCase);
        var isPath = text.Value is ['/', ..] and { Length: <= 1000 } && !text.Value.AsSpan().ContainsAnyExceptInRange('!', '~');
        var health = HealthOf(spec) with { Path = isTcp ? "" : text.Value };
        return new(spec with { Health = health }, text.Require(isTcp || isPath, "use 'tcp', or an HTTP path that begins with /"));
    }

    private static ParsedSetting ParsePolicy(EndpointSpec spec, SettingText text)
    {
        spec.Policy.TrySet(text.Name, text.Value, out var policy, out var error);
        return new(spec with { Policy = policy }, error);
    }

    // If it is given twice, both count, as for access.
    private static ParsedSetting ParseAllow(EndpointSpec spec, SettingText text)
    {
        var list = AllowList.Parse(spec.Allow is { } earlier ? $"{earlier}+{text.Value}" : text.Value, out var error);
        return new(list is null ? spec : spec with { Target = new ProxyTarget(list) }, error);
    }

    // If it is given twice, the earlier time holds.
    private static ParsedSetting ParseUntil(EndpointSpec spec, SettingText text)
    {
        var isValid = Timestamp.TryParse(text.Value, out var until);
        return new(spec.Until < until ? spec : spec with { Until = until }, text.Require(isValid, $"specify {Timestamp.Rule}"));
    }

    private static TlsSettings TlsOf(EndpointSpec spec) => spec.Tls ?? TlsSettings.Default;

    private static HealthCheckSettings HealthOf(EndpointSpec spec) => spec.Health ?? DefaultHealth;

    private static string Escape(string? value) => Uri.EscapeDataString(value ?? "").Replace("%2F", "/", StringComparison.Ordinal);

    private static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);

    // A higher time-out or threshold widens access, because an unhealthy service stays exposed for longer.
    private static ChangeRule OfPatience<T>()
        where T : IComparable<T> =>
        ChangeRule.By<T>("a lower value only detects failures sooner", (before, after) => after.CompareTo(before) > 0 ? Effect.Widens : Effect.Changes);

    private static Effect EffectOfHealth(string? before, string? after) => before is null && after is "" ? Effect.Changes : Effect.Widens;

    private static bool HasNoOtherDestination(EndpointSpec before, EndpointSpec after) =>
        before.Allow is { } earlier && after.Allow is { } list && !list.RulesBeyond(earlier).Any();
}

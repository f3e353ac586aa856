using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.AgentCommands.Logs;
using Pico.Core;
using Pico.Core.Files;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.AgentCommands;

/// <summary>Everything that can be set on <c>pico agent</c>.</summary>
internal sealed class AgentSettings
{
    /// <summary>The option that holds the servers' authorities as text.</summary>
    public const string ServerCa = "server-tls.ca";

    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(10);
    private static readonly ChangeRule OpensIfSet = ChangeRule.Opens<string>(value => value.Length == 0);
    private static readonly ChangeRule OnlyTiming = ChangeRule.Harmless("it only affects when the agent retries or gives up");

    /// <summary>The options of the verb.</summary>
    public static OptionSet<AgentSettings> Definitions { get; } = new OptionSet<AgentSettings>()
        .Add(
            "endpoints",
            OptionTypes.List(
                "endpoint,…", $"ID/ADDRESS[?SETTINGS] such as {EndpointSpecParser.Example}, orders/http://localhost:4000?health=/ready or db/tcp://localhost:5432",
                EndpointSpecParser.Parse, spec => spec.ToString(), (values, errors) => EndpointMapping.Read(values, (_, error) => errors.Add(error))?.ToString()),
            s => s.Agent.Endpoints, (s, v) => s.Agent.Endpoints = v,
            "Endpoints to serve, as ID/ADDRESS; also accepted as arguments. ADDRESS is a port on localhost (127.0.0.1 or ::1) or host:port, "
            + "optionally prefixed with http://, https://, h2c://, h2:// or tcp://. Append settings as a query string: ?health=/ready&health-interval=5s, "
            + "?ca=ca.pem, ?until=2027-01-31T18:00Z. With proxy://?allow=db.corp:5432+10.2.0.0/24:443, clients pick a destination via SOCKS5 or HTTP CONNECT.",
            effect: ChangeRule.Harmless("each endpoint's address and settings are evaluated separately"))
        .Add(
            "endpoints-file", SharedOptions.File, s => s.EndpointsFile, (s, v) => s.EndpointsFile = v,
            "YAML file with more endpoints. Reloaded on change. It need not exist at startup. If it is deleted, its endpoints end after 25 s.",
            effect: ChangeRule.OfFile(FileUse.Obeyed))
        .Add(
            "pod-labels-file", SharedOptions.File, s => s.PodLabelsFile, (s, v) => s.PodLabelsFile = v,
            "Pod labels file (downward API), for a shared endpoints file. An endpoint with a selector is served only on matching pods. "
            + "Reloaded on change. If its directory has a pico-ready file, the agent registers only while that file contains 'true'.",
            effect: ChangeRule.Widens.Naming(FileUse.Read))
        .Rule("pod-labels-file", s => s.PodLabelsFile.Length > 0 && s.EndpointsFile.Length == 0 ? "has no effect alone; specify --endpoints-file too" : null)
        .Rule("endpoints", s => s.Agent.Endpoints.Count == 0 && s.EndpointsFile.Length == 0 ? "nothing to serve; use --endpoints or --endpoints-file" : null)
        .Include(OfAgent(), s => s.Agent)
        .Include(LogOptions.Definitions, s => s.Log);

    /// <summary>The keys of an endpoint in the endpoints file; all but the first four are also settings in a flag, as in <c>web/localhost:4000?health=tcp</c>.</summary>
    public static IReadOnlyList<string> EndpointKeys { get; } = ["id", "address", "protocol", "selector", .. EndpointBuilder.Settings];

    /// <summary>The agent's own.</summary>
    public AgentOptions Agent { get; } = new();

    /// <summary>The file with more endpoints; it may be a symbolic link that is replaced. Empty: none.</summary>
    public string EndpointsFile { get; set; } = "";

    /// <summary>The file with the labels of the agent's pod. Empty: none.</summary>
    public string PodLabelsFile { get; set; } = "";

    /// <summary>What is logged.</summary>
    public LogOptions Log { get; } = new();

    /// <summary>True if a token or its file is given.</summary>
    internal bool HasCredential => Agent.Token.Length > 0 || Agent.TokenFile.Length > 0;

    /// <summary>What is probably a mistake in an allowed <paramref name="value"/> of the option <paramref name="name"/>. The injector warns of it.</summary>
    public static IEnumerable<string> FindDoubts(string name, string value) => name == "endpoints"
        ? EndpointSpecParser.Parse([value], []).Select(AddressNotice.For).OfType<string>()
        : Definitions.FindWarnings(name, value);

    // On one line, for --print-config.
    private static string? ReadCertificates(string text)
    {
        try
        {
            var blocks = PemBlock.ReadAll(text);
            var isRight = blocks.Count > 0 && blocks.All(block => block.Label == "CERTIFICATE");
            return isRight ? string.Join(' ', blocks.Select(block => block.ToPem().ReplaceLineEndings(" "))) : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static OptionSet<AgentOptions> OfAgent() => new OptionSet<AgentOptions>()
        .Add(
            "server", OptionTypes.List(SharedOptions.Server), o => o.Servers, (o, v) => o.Servers = v,
            "URLs of the servers' upstream port. Tunnels are assigned to them round-robin.",
            effect: ChangeRule.By<IReadOnlyList<Uri>>(
                "removing or reordering servers grants no new access", (before, after) => after.Except(before).Any() ? Effect.Widens : Effect.Changes))
        .Rule("server", o => o.Servers.Count == 0 ? "is empty; specify the URL of a server's upstream port, such as ws://localhost:8001" : null)
        // In a pod it may come after the agent.
        .AddServerTls(o => o.ServerTls, (o, v) => o.ServerTls = v, o => o.Servers, caFile: SharedOptions.File)
        .Add(
            ServerCa, OptionTypes.Parsed("pem", "PEM certificates, without a private key", ReadCertificates, pem => pem),
            o => o.ServerTls.CaPem, (o, v) => o.ServerTls = o.ServerTls with { CaPem = v },
            "Inline CA certificates (PEM) for wss:// servers, replacing system CAs. Combined with server-tls.ca-file. Set by 'pico invite'.",
            effect: ChangeRule.Widens)
        .AddHttpProxy(o => o.HttpProxy, (o, v) => o.HttpProxy = v)
        .AddToken(
            o => o.Token, (o, v) => o.Token = v, o => o.TokenFile, (o, v) => o.TokenFile = v, SharedOptions.File,
            "It need not exist at startup. Connections stay open if a renewed token has the same subject and permissions.")
        .Add(
            "name", OptionTypes.Matching("name", "1 to 255 characters", t => t.Length is > 0 and <= 255), o => o.Name, (o, v) => o.Name = v,
            "Name shown in the servers' status and logs.", defaultText: "the host name", effect: ChangeRule.Harmless("it is only a label"))
        .Add(
            "connections", OptionTypes.Number(1, 16), o => o.Connections, (o, v) => o.Connections = v,
            "Number of tunnels, to distinct servers if possible.",
            effect: ChangeRule.Harmless("all tunnels share the same servers, endpoints and limits"))
        .Add(
            "grace-period", OptionTypes.Duration(TimeSpan.Zero), o => o.GracePeriod, (o, v) => o.GracePeriod = v,
            "Time allowed for requests and streams to finish at shutdown, or when an endpoint is removed or its address changes.",
            effect: ChangeRule.Limit<TimeSpan>((before, after) => after < before))
        .Add(
            "reconnect.min-delay", OptionTypes.Duration(Moment), o => o.ReconnectMinDelay, (o, v) => o.ReconnectMinDelay = v,
            "Initial upper bound for the random reconnect delay. It doubles after each failure.", effect: OnlyTiming)
        .Add(
            "reconnect.max-delay", OptionTypes.Duration(Moment), o => o.ReconnectMaxDelay, (o, v) => o.ReconnectMaxDelay = v,
            "Maximum reconnect delay.", effect: OnlyTiming)
        .Rule("reconnect.max-delay", o => o.ReconnectMaxDelay < o.ReconnectMinDelay ? "must not be less than reconnect.min-delay" : null)
        .Add(
            "congestion-control", OptionTypes.Matching("name", Tunnel.NetworkPaths.CongestionControl.Allowed, Tunnel.NetworkPaths.CongestionControl.IsValid),
            o => o.CongestionControl, (o, v) => o.CongestionControl = v,
            "TCP congestion control for tunnels, if the kernel permits. 'system' uses the kernel's default.",
            effect: ChangeRule.By<string>(
                "the system default uses a normal share of the bandwidth",
                (_, after) => after == Tunnel.NetworkPaths.CongestionControl.OfSystem ? Effect.Changes : Effect.Widens))
        .Add(
            "max-bandwidth", new BandwidthType(), o => o.MaxBandwidth, (o, v) => o.MaxBandwidth = v,
            "Maximum rate in each direction, across all connections, such as 10Mbit/s or 2MB/s. No limit if unset.",
            effect: ChangeRule.Limit<long>((before, after) => after > 0 && (before == 0 || after < before)))
        .Add(
            "server-connect-timeout", OptionTypes.Duration(Moment), o => o.ServerConnectTimeout, (o, v) => o.ServerConnectTimeout = v,
            "Timeout for connecting to each server address.", effect: OnlyTiming)
        .Add(
            "service-connect-timeout", OptionTypes.Duration(Moment), o => o.ServiceConnectTimeout, (o, v) => o.ServiceConnectTimeout = v,
            "Total timeout for connecting to a service, including TLS. The first DNS lookup has its own timeout of at least 8s.", effect: OnlyTiming)
        .Add(
            "max-concurrent-connects", OptionTypes.Number(1, ushort.MaxValue), o => o.MaxConcurrentConnects, (o, v) => o.MaxConcurrentConnects = v,
            "Maximum concurrent connection attempts to services (at most half per service). Further attempts wait.",
            effect: ChangeRule.Limit<int>((before, after) => after < before))
        .Add(
            "bind-addr", OptionTypes.OptionalAddress, o => o.BindAddress, (o, v) => o.BindAddress = v,
            "Address of the agent's own port: /health, /ready, /metrics, /status, /check and /drain. Disabled if unset.", effect: OpensIfSet)
        .Add(
            "status-socket", SharedOptions.File, o => o.StatusSocket, (o, v) => o.StatusSocket = v,
            "Unix socket serving the same paths as --bind-addr, except /drain. Set by 'pico-agent install'. Disabled if unset.",
            effect: OpensIfSet.Naming(FileUse.Written))
        .Add(
            "connection-log", OptionTypes.Matching("output", "stdout, or a file path", t => t.Length > 0 && !t.Contains('\0', StringComparison.Ordinal)),
            o => o.ConnectionLog, (o, v) => o.ConnectionLog = v,
            "Where to log service connections: stdout or a file (reopened after rotation). Each connection produces one JSON line, or two if long-lived. "
            + "Disabled if unset.",
            effect: ChangeRule.By<string>("enabling the log does not widen access", (before, _) => before.Length == 0 ? Effect.Changes : Effect.Widens)
                .Naming(FileUse.Written))
        .Warning("connection-log", o => LogFileName.FindDoubt(o.ConnectionLog, toSwitchOff: "omit the option"))
        .Add(
            "drain-key", OptionTypes.Matching("key", "at least 16 letters and digits", t => t.Length >= 16 && t.All(char.IsAsciiLetterOrDigit)),
            o => o.DrainKey, (o, v) => o.DrainKey = v,
            "Lets other hosts call GET /drain/KEY on the agent's port. A local POST /drain needs no key.", secret: true, effect: OpensIfSet)
        .Add(
            "strict-readiness", OptionTypes.Switch, o => o.StrictReadiness, (o, v) => o.StrictReadiness = v,
            "Fail /ready whenever no endpoint is registered. By default, /ready succeeds after the first registration or after 30 s, "
            + "until the agent drains.", effect: ChangeRule.Harmless("it only affects the agent's /ready response"));
}

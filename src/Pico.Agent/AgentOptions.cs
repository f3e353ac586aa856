using System.Net;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Memory;
using Pico.Core;
using Pico.Core.Addresses;

namespace Pico.Agent;

/// <summary>Everything that can be set on an agent. One object, bound by the command line (docs/configuration.md).</summary>
internal sealed class AgentOptions
{
    /// <summary>The endpoints that this agent serves as long as it runs. <see cref="EndpointSpecParser"/> reads them from text. Default: none.</summary>
    public IReadOnlyList<EndpointSpec> Endpoints { get; set; } = [];

    /// <summary>
    /// Says which more endpoints are served, and can change its mind while the agent runs; it stays the owner's.
    /// An ID that <see cref="Endpoints"/> has is theirs, and it can only narrow their <c>access</c>. Default: none.
    /// </summary>
    public IEndpointSource? Source { get; set; }

    /// <summary>
    /// The servers' upstream ports, <c>ws://</c>, <c>wss://</c>, <c>http://</c> or <c>https://</c> (<see cref="Dialing.ServerUrl"/>). With several, each
    /// tunnel has its home at the next, and uses the others while that is away. Default <c>ws://localhost:8001</c>.
    /// </summary>
    public IReadOnlyList<Uri> Servers { get; set; } = [new("ws://localhost:8001")];

    /// <summary>TLS with <c>wss://</c> servers. Default: their certificates are checked by the system's authorities, and none is shown.</summary>
    public TlsSettings ServerTls { get; set; } = TlsSettings.Default;

    /// <summary>The HTTP proxy on the way to the servers. Default: what the environment says.</summary>
    public HttpProxySettings HttpProxy { get; set; } = new();

    /// <summary>A name for people, shown in status and logs of the servers. Default: the host name.</summary>
    public string Name { get; set; } = Environment.MachineName;

    /// <summary>The credential, sent as <c>Authorization: Bearer</c> (RFC 6750); one of this and <see cref="TokenFile"/>. Default: none.</summary>
    public string Token { get; set; } = "";

    /// <summary>
    /// A file with the credential, read again at every connect and every few seconds. The tunnels adopt a new one, or are replaced. Default: none.
    /// </summary>
    public string TokenFile { get; set; } = "";

    /// <summary>If set, it gives the credential in the place of <see cref="Token"/> and <see cref="TokenFile"/>.</summary>
    internal ICredentialSource? Credentials { get; set; }

    /// <summary>The settings that the message of a failed dial recommends.</summary>
    internal DialAdvice Advice { get; set; } = DialAdvice.ForAgent();

    /// <summary>How many tunnels are held, to distinct nodes where there are as many; 1 to 16. Default 2.</summary>
    public int Connections { get; set; } = 2;

    /// <summary>
    /// How long streams in flight may take to finish when the agent stops or a tunnel is replaced; a node that drains decides that itself.
    /// The streams of an endpoint that is removed, or changes its address, get as long. Default 1 minute.
    /// </summary>
    public TimeSpan GracePeriod { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The first bound of the random wait before a lost or failed tunnel is tried again; it doubles with every failure. Default 250 ms.
    /// </summary>
    public TimeSpan ReconnectMinDelay { get; set; } = DialRule.Default.MinDelay;

    /// <summary>The greatest bound of that wait. Default 5 s.</summary>
    public TimeSpan ReconnectMaxDelay { get; set; } = DialRule.Default.MaxDelay;

    /// <summary>TCP's congestion control for tunnels, where the kernel permits it; <c>system</c> leaves the kernel's default. Default <c>bbr</c>.</summary>
    public string CongestionControl { get; set; } = Tunnel.NetworkPaths.CongestionControl.Default;

    /// <summary>The bits per second that all streams together may use, in each direction. Default 0: no limit.</summary>
    public long MaxBandwidth { get; set; }

    /// <summary>How the agent divides its memory. Default: by the limit of this process.</summary>
    internal MemoryPlan Memory { get; set; } = MemoryPlan.OfProcess;

    /// <summary>How long a connect to the server may take, for each of its addresses. Default 5 s.</summary>
    public TimeSpan ServerConnectTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a connect to a service may take, over all of its addresses and with TLS. Default 5 s.</summary>
    public TimeSpan ServiceConnectTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>How many connects to services may be under way at once, at most half of them to one service; more wait their turn. 1 to 65,535. Default 256.</summary>
    public int MaxConcurrentConnects { get; set; } = 256;

    /// <summary>
    /// Where the agent's own port listens, <c>[host]:port</c>, with <c>/health</c>, <c>/ready</c>, <c>/metrics</c> and <c>/status</c>; port 0 takes
    /// a free one. Without a host: all addresses. Default: no such port.
    /// </summary>
    public string BindAddress { get; set; } = "";

    /// <summary>
    /// If set, whoever knows it may ask the agent from outside the pod to drain, by <c>GET /drain/KEY</c> on its own port; from inside, <c>POST /drain</c> needs no key.
    /// Default: none.
    /// </summary>
    public string DrainKey { get; set; } = "";

    /// <summary>The path of a Unix socket that has the pages of the agent's own port, but takes no order to drain. Default: none.</summary>
    public string StatusSocket { get; set; } = "";

    /// <summary>Where a line is written for each connection to a service: <c>stdout</c>, or a file's path. Default: nowhere.</summary>
    public string ConnectionLog { get; set; } = "";

    /// <summary>True if the agent reads the endpoints file that the controller writes for injected sidecars.</summary>
    internal bool IsInjected { get; set; }

    /// <summary>How the pod of an injected sidecar shuts down; null for any other agent.</summary>
    internal SidecarShutdown? Sidecar { get; set; }

    /// <summary>The addresses of an injected agent's pod, at which it reaches the services on <c>localhost</c>. Default: the environment's.</summary>
    internal IPAddress[] PodAddresses { get; set; } = Core.PodAddresses.Parse(Environment.GetEnvironmentVariable(Core.PodAddresses.Variable));

    /// <summary>The file that these options were read from; null if there is none.</summary>
    internal Local.LoadedConfig? Config { get; set; }

    /// <summary>Whether <c>/ready</c> says no while nothing is registered, however long that lasts. Default false.</summary>
    public bool StrictReadiness { get; set; }

    /// <summary>Says everything that is wrong with the options, one message for each; empty when nothing is.</summary>
    public IReadOnlyList<string> Validate()
    {
        var errors = new List<string>();
        EndpointSpecParser.RefuseDuplicates(Endpoints, errors);
        errors.AddRange(Endpoints.Where(e => e.PolicyProblem is not null).Select(e => $"Endpoint \"{e.Id}\": {e.PolicyProblem}."));
        if (Servers.Count == 0)
            errors.Add("No server is configured; specify the URL of a server's upstream port, such as ws://localhost:8001.");
        foreach (var server in Servers)
        {
            if (!Dialing.ServerUrl.TryParse(server.OriginalString, out _, out var error))
                errors.Add(error);
        }

        if (ServerTls.Problem is { } problem)
            errors.Add(problem);
        if (!HttpProxySettings.IsValid(HttpProxy.Url))
            errors.Add("The HTTP proxy is not valid; use http://host:port, https://host:port or 'none'.");
        if (!Tunnel.NetworkPaths.CongestionControl.IsValid(CongestionControl))
            errors.Add($"\"{CongestionControl}\" is not a valid congestion control algorithm; use {Tunnel.NetworkPaths.CongestionControl.Allowed}.");
        if (MaxBandwidth is not (0 or (>= Bandwidth.Least and <= Bandwidth.Greatest)))
            errors.Add($"The bandwidth limit is {MaxBandwidth} bits per second; specify {Bandwidth.Least} to {Bandwidth.Greatest}, or 0 for no limit.");
        RequireRange(Connections, 1, 16, "The number of connections", errors);
        RequireRange(MaxConcurrentConnects, 1, ushort.MaxValue, "The number of concurrent connection attempts", errors);
        RequirePositive(ReconnectMinDelay, "The minimum reconnect delay", errors);
        RequirePositive(ServerConnectTimeout, "The server connect timeout", errors);
        RequirePositive(ServiceConnectTimeout, "The service connect timeout", errors);
        if (ReconnectMaxDelay < ReconnectMinDelay)
            errors.Add($"The maximum reconnect delay ({ReconnectMaxDelay}) is less than the minimum ({ReconnectMinDelay}).");
        if (GracePeriod < TimeSpan.Zero)
            errors.Add($"The grace period is {GracePeriod}; it must not be negative.");
        if (BindAddress.Length > 0 && ListenPoint.Parse(BindAddress) is null)
            errors.Add($"\"{BindAddress}\" is not a valid listen address; use [host]:port, such as :8004 or 127.0.0.1:8004.");
        return errors;
    }

    private static void RequireRange(int value, int least, int greatest, string what, List<string> errors)
    {
        if (value < least || value > greatest)
            errors.Add($"{what} is {value}; it must be between {least} and {greatest}.");
    }

    private static void RequirePositive(TimeSpan value, string what, List<string> errors)
    {
        if (value <= TimeSpan.Zero)
            errors.Add($"{what} is {value}; it must be greater than zero.");
    }
}

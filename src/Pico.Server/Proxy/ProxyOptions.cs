using Pico.Server.Auth;
using Pico.Server.Limits;
using Pico.Server.Observing.AccessLogs;
using Pico.Server.Proxy.Ports;
using Pico.Server.Tls;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Opening;

namespace Pico.Server.Proxy;

/// <summary>The proxy port's options, described in <see cref="ProxyDefinitions"/>.</summary>
public sealed class ProxyOptions
{
    internal const int DefaultMaxConnections = 50_000;

    /// <summary>The default of <see cref="RestartWait"/>. Tools that wait for an error add it to their time-out.</summary>
    public static readonly TimeSpan DefaultRestartWait = TimeSpan.FromSeconds(5);

    /// <summary><c>proxy.bind-addr</c>.</summary>
    public string BindAddress { get; set; } = ":8000";

    /// <summary><c>proxy.ports</c>.</summary>
    public IReadOnlyList<PortOptions> Ports { get; set; } = [];

    /// <summary><c>proxy.ports-file</c>.</summary>
    public string PortsFile { get; set; } = "";

    /// <summary>Turns the text of <see cref="PortsFile"/> into JSON, and adds what is wrong to the list. By default the file is JSON.</summary>
    public Func<string, ICollection<string>, string> ReadPortsFile { get; set; } = static (text, _) => text;

    /// <summary><c>proxy.service-ports</c>. Empty: PicoEndpoints open no ports.</summary>
    public string ServicePorts { get; set; } = "";

    /// <summary><c>proxy.base-domain</c>.</summary>
    public IReadOnlyList<string> BaseDomains { get; set; } = [];

    /// <summary><c>proxy.trusted-proxies</c>.</summary>
    public IReadOnlyList<string> TrustedProxies { get; set; } = [];

    /// <summary><c>proxy.proxy-protocol</c>.</summary>
    public bool ProxyProtocol { get; set; }

    /// <summary><c>proxy.proxy-protocol-from-http-proxy</c>. Without it such a proxy passes on what its clients wrote.</summary>
    public bool ProxyProtocolFromHttpProxy { get; set; }

    /// <summary><c>proxy.connect-timeout</c>.</summary>
    public TimeSpan ConnectTimeout { get; set; } = UpstreamConnector.DefaultTimeout;

    /// <summary><c>proxy.restart-wait</c>.</summary>
    public TimeSpan RestartWait { get; set; } = DefaultRestartWait;

    /// <summary><c>proxy.response-head-timeout</c>. An endpoint can have its own.</summary>
    public TimeSpan ResponseHeadTimeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary><c>proxy.idle-timeout</c>.</summary>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary><c>proxy.keep-alive-timeout</c>. The default is over the 120 s of common load balancers.</summary>
    public TimeSpan KeepAliveTimeout { get; set; } = TimeSpan.FromSeconds(130);

    /// <summary><c>proxy.request-head-timeout</c>.</summary>
    public TimeSpan RequestHeadTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary><c>proxy.stream-idle-timeout</c>.</summary>
    public TimeSpan StreamIdleTimeout { get; set; }

    /// <summary><c>proxy.max-request-head-size</c>, in bytes.</summary>
    public int MaxRequestHeadSize { get; set; } = 32 * 1024;

    /// <summary><c>proxy.max-response-head-size</c>, in bytes.</summary>
    public int MaxResponseHeadSize { get; set; } = 64 * 1024;

    /// <summary><c>proxy.tls-passthrough-bind-addr</c>.</summary>
    public string TlsPassthroughBindAddress { get; set; } = "";

    /// <summary><c>proxy.allow-unauthenticated-tls-passthrough</c>. Without it the server does not start with both <see cref="TlsPassthroughBindAddress"/> and <see cref="Auth"/>.</summary>
    public bool AllowUnauthenticatedTlsPassthrough { get; set; }

    /// <summary>The tokens that clients need, <c>proxy.auth.*</c>. Default: none.</summary>
    public TokenAuthOptions Auth { get; } = new();

    /// <summary><c>proxy.allow-unauthenticated-from</c>.</summary>
    public IReadOnlyList<string> AllowUnauthenticatedFrom { get; set; } = [];

    /// <summary><c>proxy.open-endpoints</c>.</summary>
    public IReadOnlyList<string> OpenEndpoints { get; set; } = [];

    /// <summary><c>proxy.allow-preflights</c>.</summary>
    public bool AllowPreflights { get; set; } = true;

    /// <summary><c>proxy.client-audience</c>; empty if no ServiceAccount is a client.</summary>
    public string ClientAudience { get; set; } = "";

    /// <summary><c>proxy.send-subject</c>.</summary>
    public bool SendSubject { get; set; }

    /// <summary><c>proxy.max-connections</c>.</summary>
    public int MaxConnections { get; set; } = DefaultMaxConnections;

    /// <summary>TLS on the port, with HTTP/2 by ALPN, <c>proxy.tls.*</c>. Default: none.</summary>
    public TlsOptions Tls { get; } = new();

    /// <summary>The log of requests, <c>proxy.access-log.*</c>.</summary>
    public AccessLogOptions AccessLog { get; } = new();

    /// <summary>How much clients may use.</summary>
    public ProxyLimits Limits { get; } = new();

    /// <summary>True if the node can have ports that lead to one endpoint.</summary>
    internal bool HasPorts => Ports.Count > 0 || PortsFile.Length > 0 || ServicePorts.Length > 0;

    /// <summary>What of these holds for each endpoint.</summary>
    internal EndpointDefaults Defaults =>
        new(ConnectTimeout, RestartWait, ResponseHeadTimeout, IdleTimeout, StreamIdleTimeout, Limits.RequestsPerEndpoint, AllowPreflights);

    /// <summary>The subject of <paramref name="token"/> if agents are to log it; else null.</summary>
    internal string? SubjectToSend(VerifiedToken? token) => SendSubject && token is { Subject.Length: > 0 } ? token.Subject : null;
}

using Pico.Server.Auth;
using Pico.Server.Auth.Catalog;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Platform;
using Pico.Server.Limits;
using Pico.Server.Tls;

namespace Pico.Server.Upstreams;

/// <summary>The upstream port's options, described in <see cref="UpstreamDefinitions"/>.</summary>
public sealed class UpstreamOptions
{
    /// <summary><c>upstream.bind-addr</c>.</summary>
    public string BindAddress { get; set; } = ":8001";

    /// <summary><c>upstream.allow-unauthenticated-from</c>.</summary>
    public IReadOnlyList<string> AllowUnauthenticatedFrom { get; set; } = [];

    /// <summary><c>upstream.trusted-proxies</c>.</summary>
    public IReadOnlyList<string> TrustedProxies { get; set; } = [];

    /// <summary><c>upstream.proxy-protocol</c>.</summary>
    public bool ProxyProtocol { get; set; }

    /// <summary><c>upstream.max-tunnels</c>.</summary>
    public int MaxTunnels { get; set; } = 10_000;

    /// <summary><c>upstream.resume-timeout</c>.</summary>
    public TimeSpan ResumeTimeout { get; set; } = TimeSpan.FromMinutes(2);

    /// <summary><c>upstream.min-resume-timeout</c>.</summary>
    public TimeSpan MinResumeTimeout { get; set; } = Pico.Tunnel.Resuming.ResumeTable.DefaultMinTimeout;

    /// <summary><c>upstream.congestion-control</c>.</summary>
    public string CongestionControl { get; set; } = Pico.Tunnel.NetworkPaths.CongestionControl.Default;

    /// <summary>TLS on the port, <c>upstream.tls.*</c>. Default: none.</summary>
    public TlsOptions Tls { get; } = new();

    /// <summary>How much agents may use, beyond <see cref="MaxTunnels"/>.</summary>
    public UpstreamLimits Limits { get; } = new();

    /// <summary>The tokens that agents need, <c>upstream.auth.*</c>. Default: none.</summary>
    public TokenAuthOptions Auth { get; } = new();

    /// <summary><c>upstream.auth.issuers</c>.</summary>
    public IReadOnlyList<IssuerOptions> Issuers { get; set; } = [];

    /// <summary><c>upstream.auth.unclaimed</c>.</summary>
    public UnclaimedPolicy Unclaimed { get; set; }

    /// <summary>Gives the keys of the cluster that the server runs in, for issuers that ask for them. Null: they have none.</summary>
    public PlatformAccess? Platform { get; set; }
}

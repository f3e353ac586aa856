using System.Net;
using Pico.Core;
using Pico.Server.Admin;
using Pico.Server.Auth;
using Pico.Server.Cluster;
using Pico.Server.Node;
using Pico.Server.Observing.Tracing;
using Pico.Server.Proxy;
using Pico.Server.Tls;
using Pico.Server.Upstreams;

namespace Pico.Server.Hosting;

/// <summary>All server options, described in <see cref="ServerDefinitions"/> and docs/configuration.md.</summary>
public sealed class ServerOptions
{
    /// <summary>The proxy port: requests from clients.</summary>
    public ProxyOptions Proxy { get; set; } = new();

    /// <summary>The upstream port: agents.</summary>
    public UpstreamOptions Upstream { get; set; } = new();

    /// <summary>The admin port.</summary>
    public AdminOptions Admin { get; set; } = new();

    /// <summary>The cluster, if the node takes part in one.</summary>
    public ClusterOptions Cluster { get; set; } = new();

    /// <summary>Traces. Default: none.</summary>
    public TracingOptions Tracing { get; set; } = new();

    /// <summary><c>node-id</c>. Empty: the host name with a random suffix.</summary>
    public string NodeId { get; set; } = "";

    /// <summary><c>own-hosts</c>.</summary>
    public IReadOnlyList<string> OwnHosts { get; set; } = [];

    /// <summary><c>grace-period</c>.</summary>
    public TimeSpan GracePeriod { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary><c>session-grace-period</c>. Zero, the default: the node does not linger.</summary>
    public TimeSpan SessionGracePeriod { get; set; }

    /// <summary>
    /// For a node that learns of withdrawn access by watching a platform. It is called when the node begins to linger, and completes with the reason
    /// if that watch stops working. The node then ends its sessions. Null, the default: the node reads all of that from files.
    /// </summary>
    public Func<CancellationToken, Task<string>>? WhenWatchFails { get; set; }

    /// <summary><c>drain-delay</c>. While clients still come it is up to three times as long, or a third of <see cref="GracePeriod"/>.</summary>
    public TimeSpan DrainDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>What each port asks its clients for.</summary>
    internal AuthSettings Auth => new(Proxy.Auth, Upstream.Auth, Upstream.Issuers, Upstream.Platform, Admin.Auth, Proxy.OpenEndpoints)
    {
        AdmitsController = Admin.AsksControllerForToken || (Admin.ControllerAccount.Length > 0 && Upstream.Platform is not null),
        AgentsNeedCertificates = Upstream.Tls.EffectiveClientAuth == TlsClientAuth.Require,
        ClientAudience = Proxy.ClientAudience,
        AnonymousFrom = (Proxy.AllowUnauthenticatedFrom, Upstream.AllowUnauthenticatedFrom, Admin.AllowUnauthenticatedFrom),
    };

    /// <summary>Where each port is to listen.</summary>
    internal IReadOnlyDictionary<ServerPort, string> BindAddresses => new Dictionary<ServerPort, string>
    {
        [ServerPort.Proxy] = Proxy.BindAddress,
        [ServerPort.Upstream] = Upstream.BindAddress,
        [ServerPort.Admin] = Admin.BindAddress,
        [ServerPort.TlsPassthrough] = Proxy.TlsPassthroughBindAddress,
    };

    /// <summary>Makes the node's identity. Where no ID is set, each has another.</summary>
    internal NodeIdentity CreateIdentity() => new(NodeId, Cluster.Zone, Cluster.Discovery?.Instance ?? "");

    /// <summary>
    /// From where other servers may join this one. A member reaches every endpoint, so without a gossip key the gossip port is no more open than the others.
    /// A server that knows of no others and serves only localhost may never have been meant for a cluster.
    /// </summary>
    internal JoinScope JoinScope
    {
        get
        {
            if (Cluster.HasKey)
                return JoinScope.Everybody;
            var servesOnlyItself = !Cluster.ExpectsOthers && (IsForThisMachine(Proxy.BindAddress) || IsForThisMachine(Upstream.BindAddress));
            return AsksForCredentials || servesOnlyItself ? JoinScope.ThisMachine : JoinScope.PrivateNetworks;
        }
    }

    private bool AsksForCredentials =>
        Upstream.Issuers.Count > 0
        || new[] { Proxy.Auth, Upstream.Auth, Admin.Auth }.Any(static auth => auth.IsEnabled)
        || new[] { Proxy.Tls, Upstream.Tls, Admin.Tls }.Any(static tls => tls.ClientCaFile.Length > 0);

    private static bool IsForThisMachine(string address) => BindAddress.TryParse(address, out var bind) && IPAddress.IsLoopback(bind.EndPoint.Address);
}

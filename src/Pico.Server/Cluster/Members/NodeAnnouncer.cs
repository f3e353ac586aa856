using Pico.Gossip;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Routes;
using Pico.Server.Node;
using Pico.Server.Tunnels;

namespace Pico.Server.Cluster.Members;

/// <summary>Announces this node's metadata (<see cref="NodeFacts"/>), routes (<see cref="RoutePublisher"/>) and load (<see cref="NodeLoad"/>).</summary>
internal sealed class NodeAnnouncer(
    NodeIdentity node, LinkIdentity identity, NodeLifecycle lifecycle, Listeners listeners, AgentTunnels tunnels, RoutePublisher routes, TimeProvider time) : IDisposable
{
    /// <summary>How often a changed load is told at the most: two thousand tunnels that come back at once are a few messages.</summary>
    private static readonly TimeSpan LoadInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _announcing = new(); // whoever announces last has looked last
    private volatile Readiness? _announced;
    private GossipNode? _gossip;
    private ITimer? _timer;

    /// <summary>Begins to tell.</summary>
    public void Start(GossipNode gossip)
    {
        _gossip = gossip;
        Announce();
        AnnounceLoad(); // before the routes, which may take all remaining keys
        routes.Start(gossip);
        _timer = time.CreateTimer(static state => ((NodeAnnouncer)state!).AnnounceLoad(), this, TimeSpan.Zero, LoadInterval);
    }

    /// <summary>Tells the facts as they are now.</summary>
    public void Announce()
    {
        if (_gossip is not { } gossip)
            return;
        var proxy = listeners.AddressOf(ServerPort.Proxy).ToString();
        lock (_announcing)
        {
            var readiness = _announced = LookAtReadiness();
            var facts = new NodeFacts(identity.Fingerprint, node.Software, node.Zone, lifecycle.IsDraining, proxy, lifecycle.StartedAt, node.Place)
            {
                Lingering = lifecycle.Lingering,
                Obstacle = readiness.Obstacle,
                Ready = readiness.IsReady,
                HasIssuerKeys = readiness.HasIssuerKeys,
            };
            gossip.Set(NodeFacts.Key, facts.Encode());
        }
    }

    /// <summary>Tells nothing more. Idempotent.</summary>
    public void Dispose()
    {
        _timer?.Dispose();
        routes.Stop();
    }

    // The same value again says nothing.
    private void AnnounceLoad()
    {
        _gossip?.Set(NodeLoad.Key, new NodeLoad(tunnels.All.Count(static t => t.IsInUse)).Encode());
        if (lifecycle.Lingering is not null || LookAtReadiness() != _announced)
            Announce();
    }

    private Readiness LookAtReadiness() => new(lifecycle.IsReady, lifecycle.Obstacle, lifecycle.HasIssuerKeys());

    private sealed record Readiness(bool IsReady, string? Obstacle, bool HasIssuerKeys);
}

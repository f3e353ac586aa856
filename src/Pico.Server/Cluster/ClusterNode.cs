using System.Net;
using Pico.Gossip;
using Pico.Server.Cluster.Asking;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Members;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;

namespace Pico.Server.Cluster;

/// <summary>
/// This node as a member of a cluster:
/// <code>
///   gossip ─▶ MemberObserver ─▶ PeerDirectory, RemoteRoutes ─▶ RouteTable ─▶ RemoteUpstream ─▶ PeerLink ══▶ other node
///          ◀─ NodeAnnouncer, RoutePublisher ◀─ tunnels of agents                   LinkHandler ◀─ LinkAcceptor ◀══ other node
/// </code>
/// </summary>
internal sealed class ClusterNode(
    ClusterOptions options, GossipStarter starter, Joining joining, NodeAnnouncer announcer, PeerLinks links, PeerDirectory peers, RouteTable routes, TimeProvider time) : ICluster
{
    private GossipNode? _gossip;

    /// <inheritdoc/>
    public IPEndPoint? Address { get; private set; }

    /// <inheritdoc/>
    public GossipNode? Gossip => _gossip;

    /// <inheritdoc/>
    public IEnumerable<NodeView> Others => (_gossip?.Members ?? []).Select(ViewOf);

    /// <inheritdoc/>
    public IReadOnlyList<MissingServer> Missing => joining.FindMissing();

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken) => StartAsync(GossipStarter.Wanted(options), cancellationToken);

    /// <summary>As <see cref="StartAsync(CancellationToken)"/>, with the port at <paramref name="wanted"/>.</summary>
    public async Task StartAsync(IPEndPoint wanted, CancellationToken cancellationToken)
    {
        (_gossip, Address) = await starter.StartAsync(wanted, cancellationToken);
        announcer.Start(_gossip);
        links.PortCheck.Start(_gossip);
        joining.Watch(_gossip);
    }

    /// <inheritdoc/>
    public Task<PeerAnswer> AskAsync(string nodeId, string question, CancellationToken cancellationToken) =>
        peers.FindNode(nodeId) is { } peer ? PeerQuestion.AskAsync(peer, question, time, cancellationToken) : Task.FromException<PeerAnswer>(QuestionException.Unknown(nodeId));

    /// <inheritdoc/>
    public void BeginDraining() => announcer.Announce();

    /// <inheritdoc/>
    public async Task WhenReplacedAsync(CancellationToken patience)
    {
        if (peers.Count == 0)
            return;
        try
        {
            await routes.WhenNoneHereAsync(patience).WaitAsync(TunnelExpiry.TimeToReplace, time, patience);
        }
        catch (TimeoutException)
        {
            // Agents that find no other node have had their time.
        }
    }

    /// <inheritdoc/>
    public async Task LeaveAsync(CancellationToken patience)
    {
        announcer.Dispose();
        if (_gossip is not null)
            await _gossip.LeaveAsync(patience);
        await links.CloseAsync(patience);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        announcer.Dispose();
        if (_gossip is not null)
            await _gossip.DisposeAsync();
    }

    private NodeView ViewOf(Member member) => peers.TryGet(member.Life, out var peer)
        ? new(member, peer) { LinkError = links.PortCheck.FindProblem(peer), SilentSince = time.GetUtcNow() - peer.Silence }
        : new(member, null) { SilentSince = peers.FindLastHeard(member) };
}

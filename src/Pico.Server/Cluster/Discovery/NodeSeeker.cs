using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Gossip;
using Pico.Model;
using Pico.Server.Cluster.Members;
using Pico.Server.Cluster.Routes;
using Pico.Server.Node;

namespace Pico.Server.Cluster.Discovery;

/// <summary>
/// Uses <see cref="ClusterOptions.Discovery"/> to (1) add addresses to <see cref="ClusterOptions.Join"/>, (2) declare instances dead whose pod is
/// gone, (3) learn this node's zone unless <see cref="ClusterOptions.Zone"/> sets it, and (4) learn by when this node must have stopped.
/// </summary>
internal sealed partial class NodeSeeker(
    ClusterOptions options, NodeIdentity node, DiscoveredNodes nodes, LifeRegistry lives, PeerDirectory peers, NodeAnnouncer announcer, RemoteRoutes routes,
    NodeLifecycle lifecycle, TimeProvider time, ILogger<NodeSeeker> logger)
    : INodeObserver, IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private IReadOnlyList<string> _targets = options.Join;
    private GossipNode? _gossip;

    /// <summary>Begins to look, if there is somebody to ask.</summary>
    public void Start(GossipNode gossip)
    {
        if (options.Discovery is not { } discovery)
            return;
        _gossip = gossip;
        lives.Over = gossip.DeclareDead;
        if (discovery.Instance.Length == 0)
            LogNoInstance();
        var stop = _stop.Token;
        ProcessLoop.Start("discovering other servers", () => RunAsync(discovery, stop), time, stop);
    }

    /// <inheritdoc/>
    public void OnNode(DiscoveredNode node)
    {
        nodes.Set(node);
        lives.Begin(node.Instance);
        Join(); // 1
        if (node.Zone.Length > 0 && IsThisNode(node))
            LearnZone(node.Zone); // 3
        if (node.Removal is var (deadline, gracePeriod) && IsThisNode(node) && lifecycle.Deadline.Shorten(deadline, gracePeriod)) // 4
            LogDeadline(deadline.UtcDateTime);
    }

    /// <inheritdoc/>
    public void OnGone(DiscoveredNode node)
    {
        nodes.Remove(node.Instance);
        LogGone(node.NodeId, node.Instance);
        lives.End(node.Instance); // 2
        // The kubelet lets a terminating pod run for its first grace period, even after a deletion by force. But the pod's token is no longer valid.
        if (node.Instance == options.Discovery!.Instance)
            lifecycle.MarkRemoved("its pod was force-deleted");
        Join();
    }

    /// <inheritdoc/>
    public void OnListed() => nodes.NoteListed();

    /// <inheritdoc/>
    public void OnWatchFailed() => nodes.NoteFailure();

    /// <inheritdoc/>
    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private async Task RunAsync(INodeDiscovery discovery, CancellationToken stop)
    {
        try
        {
            await discovery.RunAsync(this, stop);
        }
        catch (Exception)
        {
            nodes.NoteFailure();
            throw;
        }
    }

    private bool IsThisNode(DiscoveredNode other) =>
        options.Discovery!.Instance is { Length: > 0 } own ? other.Instance == own : other.NodeId == node.Id;

    private void Join()
    {
        var found = nodes.Staying.SelectMany(n => n.Addresses).Select(a => a.ToString()).Distinct().Order(StringComparer.Ordinal);
        string[] targets = [.. options.Join, .. found];
        if (targets.SequenceEqual(_targets))
            return;
        _targets = targets;
        _gossip!.SetJoinTargets(targets);
    }

    private void LearnZone(string zone)
    {
        if (options.Zone.Length > 0 || node.Zone == zone)
            return;
        node.LearnZone(zone);
        LogZone(zone);
        announcer.Announce();
        foreach (var peer in peers.All)
        {
            if (peers.Relocate(peer))
                routes.Sort(peer);
        }
    }

    [LoggerMessage(2617, LogLevel.Warning,
        "cluster.kubernetes.pod-uid is not set: if this pod is deleted, other servers notice only when their probes time out.")]
    private partial void LogNoInstance();

    [LoggerMessage(2614, LogLevel.Information, "The pod of server {Node} ({Instance}) is gone; removing the server from the cluster.")]
    private partial void LogGone(string node, string instance);

    [LoggerMessage(2615, LogLevel.Information, "This server is in zone {Zone}.")]
    private partial void LogZone(string zone);

    [LoggerMessage(2623, LogLevel.Information, "This server's pod is being deleted; draining will finish by its deadline, {Deadline:u}.")]
    private partial void LogDeadline(DateTime deadline);

}

using System.Net;

namespace Pico.Model;

/// <summary>
/// Somebody outside of the cluster's gossip who knows its nodes, such as the Kubernetes API. It may be away at any time, for ever: then it tells nothing, and what it told stands.
/// </summary>
public interface INodeDiscovery
{
    /// <summary>What this node's place is called there (<see cref="DiscoveredNode.Instance"/>); empty if that is not known.</summary>
    string Instance { get; }

    /// <summary>True if <see cref="EvictAsync"/> may be asked.</summary>
    bool Evicts { get; }

    /// <summary>
    /// Asks that a place whose machine is silent be taken out of service at once, and another node be started instead; if it lives after all, it is told to end, and drains. True: this call has done it.
    /// False: it is not let go now, since too many others are out of service, or it is gone; a later try may succeed. Throws an <see cref="Exception"/> with what kept it from being asked.
    /// </summary>
    Task<bool> EvictAsync(DiscoveredNode node, CancellationToken cancellationToken);

    /// <summary>Tells <paramref name="observer"/> of the nodes, one call at a time, until <paramref name="stop"/>; troubles never end it.</summary>
    Task RunAsync(INodeObserver observer, CancellationToken stop);
}

/// <summary>Hears of the cluster's nodes.</summary>
public interface INodeObserver
{
    /// <summary>A node is new, or something of it has changed.</summary>
    void OnNode(DiscoveredNode node);

    /// <summary>A node's place is gone for good, and whatever ran there. Never said of one that is merely out of sight.</summary>
    void OnGone(DiscoveredNode node);

    /// <summary>All nodes have been reported: at the start, and after each failure.</summary>
    void OnListed();

    /// <summary>Discovery has failed, so what it has reported may be stale until <see cref="OnListed"/>. This call may overlap the others.</summary>
    void OnWatchFailed();
}

/// <summary>A node as somebody outside knows it.</summary>
/// <param name="NodeId">Its ID.</param>
/// <param name="Instance">Its place, unique for all time: in Kubernetes the pod's UID. Several lives may follow each other in one place, none outlives it.</param>
/// <param name="Addresses">Where it is reached; empty if that is not known yet.</param>
/// <param name="Zone">Its availability zone; empty if that is not known.</param>
/// <param name="IsLeaving">It is about to end.</param>
public sealed record DiscoveredNode(string NodeId, string Instance, IReadOnlyList<IPAddress> Addresses, string Zone, bool IsLeaving)
{
    /// <summary>The machine that it runs on; empty until it is scheduled.</summary>
    public string Machine { get; init; } = "";

    /// <summary>When its place ends, and how long that is after its removal was asked for; null unless it is being removed. Both can shorten.</summary>
    public (DateTimeOffset Deadline, TimeSpan GracePeriod)? Removal { get; init; }

    /// <summary>True if the platform counts it as ready, and so sends it traffic. A dead node may count as ready for a long time.</summary>
    public bool IsReady { get; init; }

    /// <summary>What the nodes of one rollout share: in Kubernetes the <c>pod-template-hash</c>. Empty if there is none.</summary>
    public string Revision { get; init; } = "";

    /// <summary>What all revisions share: in Kubernetes the Deployment's name. A selector can also match workloads that are no servers.</summary>
    public string Workload { get; init; } = "";
}

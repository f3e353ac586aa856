using System.Net;
using Pico.Server.Upstreams;
using Pico.Tunnel;

namespace Pico.Server.Tunnels;

/// <summary>Reaches the tunnels of other nodes.</summary>
internal interface IOtherNodes
{
    /// <summary>True if this node is in a cluster or tries to join one, so a partition can isolate it.</summary>
    bool IsInCluster { get; }

    /// <summary>True if another node is up.</summary>
    bool SeesAny { get; }

    /// <summary>True if <paramref name="nodeId"/> is another node of this cluster, or was until it failed.</summary>
    bool Knows(string nodeId);

    /// <summary>
    /// Opens a stream for an agent that resumes a tunnel of <paramref name="nodeId"/>. Null if no such node is up. Throws <see cref="StreamException"/>.
    /// </summary>
    ValueTask<TunnelStream?> OpenResumeAsync(string nodeId, IPEndPoint? agent, CancellationToken cancellationToken);

    /// <summary>
    /// Returns groups of nodes to ask, in order, when a resume searches for its session's agent.
    /// Nodes known to serve the endpoint come first, then nodes not known to, and draining nodes last.
    /// </summary>
    /// <param name="endpointId">The session's endpoint, in lower case.</param>
    /// <param name="isAccount">The client is a ServiceAccount.</param>
    /// <param name="isMove">True if the session is replacing a leg that it still has. Draining nodes are then omitted.</param>
    IEnumerable<Upstream[]> FindForResume(string endpointId, bool isAccount, bool isMove);
}

using System.Net;
using Pico.Gossip;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Cluster.Members;

namespace Pico.Server.Cluster;

/// <summary>
/// The server's view of the cluster: <see cref="ClusterNode"/> if peers are configured, <see cref="FirstNode"/> if not, and <see cref="LoneNode"/> if
/// joining is disabled.
/// </summary>
internal interface ICluster : IAsyncDisposable
{
    /// <summary>Where the gossip port listens; null if it is closed.</summary>
    IPEndPoint? Address { get; }

    /// <summary>The gossip; null while the node has joined no other and none has joined it.</summary>
    GossipNode? Gossip { get; }

    /// <summary>The other nodes that are known, those that failed lately included.</summary>
    IEnumerable<NodeView> Others { get; }

    /// <summary>The ready server pods that have been no members for a minute. Empty without discovery.</summary>
    IReadOnlyList<MissingServer> Missing => [];

    /// <summary>
    /// Opens the gossip port and begins to join; the node is ready when it has joined or given up to wait for that. The other ports are open by now. Throws
    /// <see cref="Errors.ServerStartException"/> if the port cannot be had or a key cannot be read.
    /// </summary>
    Task StartAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Asks another node what it knows (<see cref="Asking.PeerQuestion"/>). Throws <see cref="Asking.QuestionException"/> if it is unknown, cannot be reached or gives no answer.
    /// </summary>
    Task<Asking.PeerAnswer> AskAsync(string nodeId, string question, CancellationToken cancellationToken);

    /// <summary>Tells other nodes to use this node only as a last resort.</summary>
    void BeginDraining();

    /// <summary>Completes when agents that were told to go have registered elsewhere, or have had time enough for it; at once if there is no elsewhere.</summary>
    Task WhenReplacedAsync(CancellationToken patience);

    /// <summary>The last thing: tells the others that this node is gone, and closes the links.</summary>
    Task LeaveAsync(CancellationToken patience);
}

using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Pico.Gossip;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Node;

namespace Pico.Server.Cluster.Members;

/// <summary>The other nodes that are up. Changed by the gossip's thread, read by anyone.</summary>
/// <remarks>A new node is <c>starting</c> here until its certificate has arrived by gossip.</remarks>
internal sealed class PeerDirectory(NodeIdentity node, LifeRegistry lives)
{
    private readonly ConcurrentDictionary<NodeLife, PeerNode> _peers = new();
    private readonly ConditionalWeakTable<Member, StrongBox<DateTimeOffset>> _lastHeard = []; // for as long as the gossip knows those that are down
    private readonly TaskCompletionSource _firstCame = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _locating = new(); // a peer's facts and this node's zone are compared at one moment

    /// <summary>A node is up.</summary>
    public event Action<PeerNode>? Came;

    /// <summary>Raised when a node announces that it is draining.</summary>
    public event Action<PeerNode>? Drains;

    /// <summary>A node is down.</summary>
    public event Action<PeerNode, MemberDownReason>? Went;

    /// <summary>Those that are up at this moment.</summary>
    public IEnumerable<PeerNode> All
    {
        get
        {
            foreach (var (_, peer) in _peers)
                yield return peer;
        }
    }

    /// <summary>How many are up.</summary>
    public int Count => _peers.Count;

    /// <summary>True once another node has been up.</summary>
    public bool HadAny => _firstCame.Task.IsCompleted;

    /// <summary>Completes when <see cref="HadAny"/> becomes true.</summary>
    public Task WhenFirstCame => _firstCame.Task;

    /// <summary>Finds a life that is up.</summary>
    public bool TryGet(NodeLife life, [NotNullWhen(true)] out PeerNode? peer) => _peers.TryGetValue(life, out peer);

    /// <summary>Finds who is known by a certificate; null if nobody is. Asked once for each handshake.</summary>
    public PeerNode? Find(string fingerprint)
    {
        foreach (var (_, peer) in _peers)
        {
            if (peer.Facts?.Certificate == fingerprint)
                return peer;
        }

        return null;
    }

    /// <summary>What is known of lives outside of the gossip.</summary>
    public ILifeAnchor Anchor => lives;

    /// <summary>A node said something of itself. True if that changes how far it is.</summary>
    internal bool Learn(PeerNode peer, NodeFacts facts)
    {
        lives.Learn(peer.Life, facts.Place);
        var drained = facts.Draining && !peer.IsDraining;
        bool changed;
        lock (_locating)
            changed = peer.Learn(facts, node.Zone);
        if (drained)
            Drains?.Invoke(peer);
        return changed;
    }

    /// <summary>This node has another zone than before. True if that changes how far <paramref name="peer"/> is. Any thread.</summary>
    internal bool Relocate(PeerNode peer)
    {
        lock (_locating)
            return peer.Facts is { } facts && peer.Learn(facts, node.Zone);
    }

    /// <summary>Adds a life that came up.</summary>
    internal void Add(PeerNode peer)
    {
        _peers[peer.Life] = peer;
        _firstCame.TrySetResult();
        Came?.Invoke(peer);
    }

    /// <summary>Records since when a <paramref name="member"/> that goes down has been silent.</summary>
    internal void RecordLastHeard(Member member, DateTimeOffset at) => _lastHeard.AddOrUpdate(member, new(at));

    /// <summary>Returns what <see cref="RecordLastHeard"/> was told; null if this node never saw <paramref name="member"/> go down.</summary>
    internal DateTimeOffset? FindLastHeard(Member member) => _lastHeard.TryGetValue(member, out var at) ? at.Value : null;

    /// <summary>Removes a life that is down.</summary>
    internal void Remove(PeerNode peer, MemberDownReason reason)
    {
        _peers.TryRemove(new(peer.Life, peer));
        Went?.Invoke(peer, reason);
    }

    /// <summary>Finds a node by its ID: of several lives the latest. Null if none is up.</summary>
    public PeerNode? FindNode(string nodeId)
    {
        PeerNode? found = null;
        foreach (var (life, peer) in _peers)
        {
            if (life.NodeId == nodeId && (found is null || life.Start > found.Life.Start))
                found = peer;
        }

        return found;
    }
}

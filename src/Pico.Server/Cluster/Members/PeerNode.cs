using System.Collections.Concurrent;
using Pico.Gossip;
using Pico.Server.Cluster.Links;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Opening;

namespace Pico.Server.Cluster.Members;

/// <summary>One instance of another node while it is up. The gossip thread writes it; any thread can read it.</summary>
internal sealed class PeerNode(Member member)
{
    private const int Unknown = -1;

    private volatile NodeFacts? _facts;
    private volatile Proximity _proximity = Proximity.Elsewhere;
    private volatile TcpProbeResult _tcpProbe;
    private volatile bool _gone;
    private volatile int _tunnels = Unknown;

    /// <summary>The life.</summary>
    public NodeLife Life => Member.Life;

    /// <summary>What the gossip knows of it.</summary>
    public Member Member { get; } = member;

    /// <summary>The node's metadata. Null until received; the node gets no traffic until then.</summary>
    public NodeFacts? Facts => _facts;

    /// <summary>The node's announced load; null until received.</summary>
    public NodeLoad? Load
    {
        get => _tunnels is >= 0 and var tunnels ? new NodeLoad(tunnels) : null;
        internal set => _tunnels = value?.Tunnels ?? Unknown;
    }

    /// <summary>How many of its values in the gossip are routes to single agents.</summary>
    public int AgentRoutes { get; internal set; }

    /// <summary>The <c>clients</c> of its records, by the endpoints of which it has a customer's tunnel. Each is a value in the gossip.</summary>
    public ConcurrentDictionary<string, ClientHashes> Clients { get; } = new(StringComparer.Ordinal);

    /// <summary>The link by which streams are opened there.</summary>
    public required PeerLink Link { get; init; }

    /// <summary>For how long its link has been silent; null if it answers, or has no link.</summary>
    public TimeSpan? Silence => Link.Current is { IsSilent: true } link ? link.Silence : null;

    /// <summary>What <see cref="PeerPortCheck"/> has found last. Only that check writes it.</summary>
    public TcpProbeResult TcpProbe
    {
        get => _tcpProbe;
        internal set => _tcpProbe = value;
    }

    /// <summary>How far it is.</summary>
    public Proximity Proximity => _proximity;

    /// <summary>True once the life is down.</summary>
    public bool IsGone => _gone;

    /// <summary>True while streams may be opened there.</summary>
    public bool IsUsable => !_gone && _facts is not null;

    /// <summary>True if the node is about to leave and is used only as a last resort.</summary>
    public bool IsDraining => _facts?.Draining ?? false;

    /// <summary>Updates the node's metadata. True if its proximity changed.</summary>
    internal bool Learn(NodeFacts facts, string ownZone)
    {
        _facts = facts;
        var proximity = facts.Zone == ownZone ? Proximity.Zone : Proximity.Elsewhere;
        if (proximity == _proximity)
            return false;
        _proximity = proximity;
        return true;
    }

    /// <summary>The life is down.</summary>
    internal void Go()
    {
        _gone = true;
        Link.Leave();
    }
}

using System.Net;
using Pico.Model;
using Pico.Server.Cluster.Members;

namespace Pico.Server.Cluster.Discovery;

/// <summary>A server that gossip knows, with what is needed to compare it with the discovered pods.</summary>
/// <param name="NodeId">Its ID.</param>
/// <param name="Place">Its pod's UID; empty if it does not say.</param>
/// <param name="Address">Its advertised address; null if that is not known.</param>
internal sealed record GossipMember(string NodeId, string Place, IPAddress? Address = null)
{
    /// <summary>True if it says that it is ready.</summary>
    public bool IsReady { get; init; }

    /// <inheritdoc cref="NodeFacts.HasIssuerKeys"/>
    public bool HasIssuerKeys { get; init; }

    /// <inheritdoc cref="NodeFacts.Software"/>
    public string Software { get; init; } = "";

    /// <summary>True if it has drained, and only waits for its last connections.</summary>
    public bool IsLingering { get; init; }

    /// <inheritdoc cref="TcpProbeResult"/>
    public TcpProbeResult TcpProbe { get; init; }

    /// <summary>Describes <paramref name="peer"/>, whose metadata may not have arrived yet.</summary>
    public static GossipMember Of(PeerNode peer)
    {
        var facts = peer.Facts;
        return new(peer.Life.NodeId, facts?.Place ?? "", peer.Member.Address.Address)
        {
            IsReady = facts is { Ready: true },
            HasIssuerKeys = facts is { HasIssuerKeys: true },
            Software = facts?.Software ?? "",
            IsLingering = facts?.Lingering is not null,
            TcpProbe = peer.TcpProbe,
        };
    }

    /// <summary>True if it runs in <paramref name="pod"/>. Names and addresses are reused, so they count only without a UID.</summary>
    public bool RunsIn(DiscoveredNode pod) => Place.Length > 0 ? Place == pod.Instance : NodeId == pod.NodeId || pod.Addresses.Contains(Address);
}

using System.Net;
using Pico.Server.Cluster.Members;
using Pico.Server.Cluster.Relaying;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Cluster.Links;

/// <summary>Finds the node of a tunnel in the cluster, and opens a stream to it.</summary>
internal sealed class OtherNodes(ICluster cluster, RouteTable routes, TimeProvider time) : IOtherNodes
{
    /// <inheritdoc/>
    public bool IsInCluster => cluster.Gossip is not null;

    /// <inheritdoc/>
    public bool SeesAny => cluster.Others.Any(static node => node.Peer is not null);

    /// <inheritdoc/>
    public bool Knows(string nodeId) => cluster.Others.Any(node => node.Member.Life.NodeId == nodeId);

    /// <inheritdoc/>
    public async ValueTask<TunnelStream?> OpenResumeAsync(string nodeId, IPEndPoint? agent, CancellationToken cancellationToken)
    {
        var peer = cluster.Others.Select(static node => node.Peer).Where(peer => peer?.Life.NodeId == nodeId).MaxBy(static peer => peer!.Life.Start);
        var open = new StreamOpen { EndpointId = LinkHandler.ResumeEndpointId, Protocol = EndpointProtocol.Tcp, ClientAddress = agent, CarriesTunnel = true };
        return peer is null ? null : await peer.Link.OpenAsync(open, cancellationToken);
    }

    /// <inheritdoc/>
    public IEnumerable<Upstream[]> FindForResume(string endpointId, bool isAccount, bool isMove)
    {
        var routed = routes.TryGet(endpointId, out var endpoint) ? endpoint.Upstreams.ToArray().OfType<RemoteUpstream>().ToArray() : [];
        var rounds =
            from peer in cluster.Others.Select(static node => node.Peer).OfType<PeerNode>()
            where peer.IsUsable && !(isMove && peer.IsDraining)
            let route = Array.Find(routed, upstream => upstream.Peer == peer && Fits(upstream))
            group route ?? Unrouted(peer) by (peer.IsDraining, HasNoRoute: route is null) into round
            orderby round.Key
            select round.ToArray<Upstream>();
        foreach (var round in rounds)
            yield return round;

        bool Fits(Upstream upstream) => upstream is { Protocol: EndpointProtocol.Tcp, AgentKey: 0 } && (!isAccount || upstream.ServesAccounts);

        // The peer itself ensures that a ServiceAccount reaches only the agents of the resource that lists it.
        RemoteUpstream Unrouted(PeerNode peer) =>
            new(peer, endpointId, agentKey: 0, new(EndpointProtocol.Tcp, 1), time) { Traits = isAccount ? UpstreamTraits.OfCustomer : UpstreamTraits.None };
    }
}

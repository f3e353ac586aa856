using System.Net;
using Pico.Server.Upstreams.Tunnels;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Cluster.Links;

/// <summary>Finds the node of a tunnel in the cluster, and opens a stream to it.</summary>
internal sealed class OtherNodes(ICluster cluster) : IOtherNodes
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
}

using Pico.Server.Cluster.Members;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.Sites;

/// <summary>Finds the bytes that this server holds because a service or a client has not read them yet. Any thread.</summary>
/// <param name="tunnels">The agents' tunnels.</param>
/// <param name="clients">The clients' connections.</param>
/// <param name="peers">The other servers; null without a cluster.</param>
internal sealed class UnreadBytes(AgentTunnels tunnels, OpenClients clients, PeerDirectory? peers = null)
{
    /// <summary>Lists them for each stream to a service, and for each upload that waits for one.</summary>
    public IEnumerable<(string EndpointId, long Bytes)> Measure()
    {
        var links = peers?.All.Select(static peer => peer.Link.Current).OfType<TunnelConnection>() ?? [];
        var inUse = tunnels.All.Select(static tunnel => tunnel.Connection).Concat(links).Where(static tunnel => tunnel.StreamCount > 0);
        foreach (var (opener, bytes) in inUse.SelectMany(static tunnel => tunnel.CountUnread()))
        {
            if (opener is Upstream upstream)
                yield return (upstream.EndpointId, bytes);
        }

        foreach (var (_, client) in clients.Served)
        {
            if (client.Use is { WaitingBytes: > 0 and var bytes, EndpointId: { } endpointId })
                yield return (endpointId, bytes);
        }
    }
}

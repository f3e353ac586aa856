using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Resilience;
using Pico.Server.Node;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.Server.Cluster.Links;

/// <summary>Dials other nodes: TCP ─▶ TLS, both certificates pinned ─▶ HELLO of the node that was meant.</summary>
internal sealed class LinkDialer(NodeIdentity node, LinkIdentity identity, TimeProvider time, ILogger<LinkDialer> logger)
{
    private readonly TimeLimit _limit = new(LinkOptions.HandshakeTimeout, time);
    private readonly ConcurrentDictionary<TunnelConnection, bool> _links = new();

    /// <summary>
    /// Gives a connection that is not started yet. Throws what went wrong (<see cref="IOException"/>, <see cref="System.Net.Sockets.SocketException"/>,
    /// <see cref="System.Security.Authentication.AuthenticationException"/>, <see cref="TimeoutException"/>).
    /// </summary>
    /// <param name="nodeId">Who must answer.</param>
    /// <param name="address">Where.</param>
    /// <param name="fingerprint">By which certificate.</param>
    /// <param name="handler">Receives the link's events.</param>
    /// <param name="cancellationToken">Nobody wants it any more.</param>
    public Task<TunnelConnection> DialAsync(string nodeId, IPEndPoint address, string fingerprint, ITunnelHandler handler, CancellationToken cancellationToken) =>
        _limit.RunAsync(
            async either =>
            {
                var tcp = await LinkConnection.ConnectAsync(address, either);
                var secure = await LinkConnection.SecureAsync(tcp, identity.ForDialing(fingerprint), either);
                var transport = new StreamTransport(secure, address.ToString()) { Socket = tcp.Socket };
                var link = await TunnelConnection.ConnectAsync(transport, node.Hello(), handler, LinkOptions.Tunnel, time, logger, either);
                if (link.Remote.Id == nodeId)
                {
                    link.Own(TrackAsync(link), "watching a peer link");
                    return link;
                }

                await link.DisposeAsync();
                throw new TunnelException(TunnelError.Unauthorized, $"{link.Remote.Id} responded at {address} instead of {nodeId}");
            },
            $"{address} did not respond within {LinkOptions.HandshakeTimeout.TotalSeconds:0} s",
            cancellationToken);

    /// <summary>Closes every dialled link at once, also one that was left or replaced and still finishes its streams.</summary>
    public void AbortAll()
    {
        foreach (var (link, _) in _links)
            link.BeginClose(TunnelError.None, "closed");
    }

    private async Task TrackAsync(TunnelConnection link)
    {
        _links[link] = true;
        await link.Completion;
        _links.TryRemove(link, out _);
    }
}

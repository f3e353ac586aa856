using Pico.Server.Upstreams.Restarts;
using Pico.Tunnel.Transports;

namespace Pico.Server.Tunnels;

/// <summary>
/// The limits that gateways set for the WebSocket messages of recent peers. A gateway may tell only the sender of a message that it was too big.
/// The peer's next connection then learns of the limit from this node's HELLO. Any thread.
/// </summary>
internal sealed class MessageLimits
{
    private const int MaxPeers = 10_000;

    private readonly RecentMap<MessageLimit> _limits = new(MaxPeers);

    /// <summary>Gives <paramref name="transport"/> the limit that its peer's connections share. Call it before HELLO is answered.</summary>
    /// <param name="transport">The peer's connection.</param>
    /// <param name="peerId">The identity in its HELLO.</param>
    public void Follow(WebSocketTransport transport, string peerId)
    {
        var stated = transport.MaxMessageSize; // in the peer's HELLO
        transport.Limit = _limits.Find(peerId) ?? transport.Limit;
        transport.LimitMessages(stated);
        _limits.Set(peerId, transport.Limit);
    }
}

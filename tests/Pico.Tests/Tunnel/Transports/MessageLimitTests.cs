using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Tunnel.Transports;

/// <summary>A gateway that limits the size of WebSocket messages. The framework's WebSocket plays it.</summary>
public sealed class MessageLimitTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 60_000)]
    [InlineData(WebSocketCloseStatus.MessageTooBig, "frame\ntoo large", 0, "code 1009 \"frame too large\", so messages are now limited to 32752 bytes")]
    [InlineData(WebSocketCloseStatus.MessageTooBig, "", 32752, "code 1009, so messages are now limited to 8188 bytes")]
    [InlineData(WebSocketCloseStatus.MessageTooBig, "", 1, "code 1009, so messages are now limited to 2047 bytes")]
    [InlineData(WebSocketCloseStatus.EndpointUnavailable, "reload", 0, "code 1001 \"reload\"")]
    [InlineData(WebSocketCloseStatus.NormalClosure, "", 0, "the peer closed the connection")]
    public async Task Close_OfAGateway_IsTheTunnelsReason(WebSocketCloseStatus code, string text, int limit, string expected)
    {
        var (near, far) = await ConnectAsync();
        using var gateway = WebSocket.CreateFromStream(far, new WebSocketCreationOptions { IsServer = true });
        var transport = new WebSocketTransport(near, isClient: true, "gateway");
        transport.LimitMessages(limit);
        await gateway.SendAsync(Frames.Hello("node"), WebSocketMessageType.Binary, endOfMessage: true, Cancel);
        await using var tunnel = await TunnelConnection.ConnectAsync(
            transport, new TunnelHello { Id = "agent" }, new TestHandler(), TunnelOptions.Default, PacedClock.Shared, NullLogger.Instance, Cancel);
        tunnel.Start();

        await gateway.CloseOutputAsync(code, text, Cancel);

        Assert.EndsWith(expected, (await tunnel.Completion.WaitAsync(Cancel)).Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = 60_000)]
    public async Task Batch_AboveTheLimit_GoesInPieces_AndStaysAsItWas()
    {
        var (near, far) = await ConnectAsync();
        using var gateway = WebSocket.CreateFromStream(far, new WebSocketCreationOptions { IsServer = true });
        await using var transport = new WebSocketTransport(near, isClient: true, "gateway");
        transport.LimitMessages(8000);
        var batch = Enumerable.Range(0, TunnelTransport.Headroom + 20_000).Select(i => (byte)(i % 251)).ToArray();

        var sending = transport.SendAsync(batch);
        var (received, sizes) = (new byte[20_000], new List<int> { 0 });
        for (var at = 0; at < received.Length;)
        {
            var result = await gateway.ReceiveAsync(received.AsMemory(at), Cancel);
            (at, sizes[^1]) = (at + result.Count, sizes[^1] + result.Count);
            if (result.EndOfMessage)
                sizes.Add(0);
        }

        await sending;
        Assert.Equal([8000, 8000, 4000, 0], sizes);
        Assert.Equal(batch[TunnelTransport.Headroom..], received);
    }

    [Theory(Timeout = 60_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Limit_ThatOnlyOneSideHasMet_HoldsForBothOnTheNextConnection(bool wasMetByNode)
    {
        var (limits, (near, far)) = (new MessageLimits(), await ConnectAsync());
        var (client, server) = (new WebSocketTransport(near, isClient: true, "node"), new WebSocketTransport(far, isClient: false, "agent"));
        await using var earlier = new WebSocketTransport(Stream.Null, isClient: false, "agent");
        limits.Follow(earlier, "agent-1");
        (wasMetByNode ? earlier : client).LimitMessages(8000);
        limits.Follow(server, "agent-1");

        await using var pair = await TunnelPair.CreateAsync(transports: (client, server));

        Assert.Equal((8000, 8000), (client.MaxMessageSize, server.MaxMessageSize));
    }

    [Fact]
    public async Task Limit_ThatOneConnectionStates_HoldsForTheOpenOnesOfItsPeer_AndNoOthers()
    {
        var limits = new MessageLimits();
        await using var first = Follow("agent-1");
        await using var stranger = Follow("agent-2");

        await using var second = Follow("agent-1", stated: 8000);

        Assert.Equal((8000, 8000, 0), (first.MaxMessageSize, second.MaxMessageSize, stranger.MaxMessageSize));

        WebSocketTransport Follow(string peerId, int stated = 0)
        {
            var transport = new WebSocketTransport(Stream.Null, isClient: false, "agent");
            transport.LimitMessages(stated);
            limits.Follow(transport, peerId);
            return transport;
        }
    }

    private static async Task<(Stream Near, Stream Far)> ConnectAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var near = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await near.ConnectAsync(listener.LocalEndpoint, Cancel);
        return (new NetworkStream(near, ownsSocket: true), new NetworkStream(await listener.AcceptSocketAsync(Cancel), ownsSocket: true));
    }
}

using System.Net.Sockets;
using Pico.Server.Tcp;
using Pico.Server.Tunnels.Http;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Splicing;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Server.Tcp;

/// <summary>A client's reset never reaches its service as an orderly end.</summary>
public sealed class SocketClientTests
{
    [Fact(Timeout = 120_000)]
    public async Task Reset_ThatASendNoticesFirst_StillResetsTheService()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var sockets = await SocketPair.ConnectAsync();
        var (socket, peer) = (sockets.Near, sockets.Peer);
        await using var connection = new DirectConnection(socket);
        var client = new SocketClient(connection, socket, PacedClock.Shared);
        await using var tunnel = await TunnelPair.CreateAsync();
        var (node, agent) = await tunnel.OpenAsync(cancel);

        peer.Close(timeout: 0);
        await Eventually.TrueAsync(() => TcpState.IsOver(socket));
        await Assert.ThrowsAsync<SocketException>(async () => await client.WriteAsync(new(new byte[1])));
        var pair = new EndPair(client, node, PacedClock.Shared);
        var splicing = StreamSplice.RunAsync(pair, cancel);

        await Assert.ThrowsAsync<StreamException>(async () => await agent.Input.ReadAsync(cancel));
        await splicing;
        await client.WhenResetAsync();
        Assert.True(pair.HasClientBroken);
    }
}

using System.Net;
using System.Net.Sockets;
using Pico.Agent.Serving;
using Pico.Agent.Sockets;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.Sockets;

/// <summary>Counts the blocks that the whole process makes.</summary>
[Collection(nameof(Alone))]
public sealed class PumpMemoryTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Uploads_ThatAreResetWhileTheServiceTakesNothing_LeaveNoBlocksToTheCollector()
    {
        const int Times = 200;
        var cancel = TestContext.Current.CancellationToken;
        await using var pair = await TunnelPair.CreateAsync();
        var pump = new SocketSplicer(new ReceiveBuffers(1024 * 1024), PacedClock.Shared, new ForwardingStatistics());
        using var listener = new TcpListener(IPAddress.Loopback, 0) { Server = { ReceiveBufferSize = 4096 } };
        listener.Start();
        var upload = new byte[200_000];
        BlockPool.Medium.Clear();
        var before = BlockPool.Medium.Made;

        for (var i = 0; i < Times; i++)
        {
            using var near = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { SendBufferSize = 4096 };
            await near.ConnectAsync(listener.LocalEndpoint, cancel);
            using var service = await listener.AcceptSocketAsync(cancel);
            var (client, stream) = await pair.OpenAsync(cancel);
            var pumping = pump.RunAsync(stream, new SocketConnection(near));
            await client.WriteAsync(upload, cancel);
            client.Abort(StreamError.Cancelled);
            await pumping.WaitAsync(Patience, PacedClock.Shared, cancel);
        }

        Assert.InRange(BlockPool.Medium.Made - before, 0, Times / 2);
    }
}

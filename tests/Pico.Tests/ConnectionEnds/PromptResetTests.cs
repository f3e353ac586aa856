using System.Net.Sockets;
using Pico.Agent.Serving;
using Pico.Agent.Sockets;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.NetworkPaths;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Tests.ConnectionEnds;

/// <summary>When the agent passes a client's reset on without waiting for the service to acknowledge the last bytes.</summary>
public sealed class PromptResetTests
{
    private const int QuickAck = 12; // TCP_QUICKACK, tcp(7)

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    // The agent's clock stands still, so any wait for the acknowledgement would never end.
    [Fact(Timeout = 180_000)]
    public async Task NearService_ThatDelaysItsAcknowledgement_GetsTheJobAndTheResetAtOnce()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux tells what is acknowledged.");
        await using var tunnel = await TunnelPair.CreateAsync();
        using var sockets = await ConnectNearAsync();
        var (client, stream) = await tunnel.OpenAsync(TestContext.Current.CancellationToken);
        var splicer = new SocketSplicer(new ReceiveBuffers(1024 * 1024), new TestClock(), new ForwardingStatistics());
        var splice = splicer.RunAsync(stream, new SocketConnection(sockets.Near));
        sockets.Peer.SetRawSocketOption((int)SocketOptionLevel.Tcp, QuickAck, BitConverter.GetBytes(0));

        await client.WriteAsync("job"u8.ToArray(), Stop);
        client.Abort(StreamError.ServiceReset);

        await Eventually.TrueAsync(() => splice.IsCompleted);
        await using var service = new NetworkStream(sockets.Peer);
        var job = new byte[3];
        await service.ReadExactlyAsync(job, Stop);
        Assert.Equal("job"u8.ToArray(), job);
        await Assert.ThrowsAsync<IOException>(() => service.ReadExactlyAsync(job, Stop).AsTask());
    }

    [Theory]
    [InlineData(1, 0, 300, 0, true)]
    [InlineData(1, 0, 80_000, 0, false)] // a distant service
    [InlineData(1, 0, 300, 1, false)] // a path that has lost a segment
    [InlineData(1, 1, 300, 0, false)] // a slow reader
    [InlineData(2, 0, 300, 0, false)]
    public void Acknowledgement_IsSkipped_OnlyForOneSegmentOnANearPathWithoutLoss(
        int unacknowledged, int unsent, uint microseconds, uint retransmissions, bool isSkipped)
    {
        var path = default(TcpSample) with { PathRoundTrip = microseconds, Retransmissions = retransmissions };

        Assert.Equal(isSkipped, TcpState.AwaitsOnlyDelayedAck(unacknowledged, unsent, path));
    }

    // A starved machine can make even a handshake on loopback look distant.
    private static async Task<SocketPair> ConnectNearAsync()
    {
        while (true)
        {
            var sockets = await SocketPair.ConnectAsync();
            if (TcpState.Sample(sockets.Near)!.Value.PathRoundTrip <= RelayedSocket.NearRoundTrip.TotalMicroseconds)
                return sockets;
            sockets.Dispose();
        }
    }
}

using System.Net;
using System.Net.Sockets;
using Pico.Tunnel.NetworkPaths;

namespace Pico.Tests.Tunnel.NetworkPaths;

/// <summary>A tuned socket on the real kernel.</summary>
public sealed class NetworkPathStreamTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 180_000)]
    public async Task Write_ToAPeerThatReadsNothing_WaitsAfterAFewBatches_AndLosesNoByte()
    {
        var (line, peer) = await ConnectAsync(CongestionControl.OfSystem);
        await using var near = line;
        await using var far = peer;
        var data = new byte[1024 * 1024];
        new Random(1).NextBytes(data);

        var (sent, writing) = (0, Task.CompletedTask);
        for (; writing.IsCompleted; sent += Pacing.Min)
            writing = line.WriteAsync(data.AsMemory(sent, Pacing.Min), Cancel).AsTask();

        Assert.InRange(sent, Pacing.Min, 32 * 1024);
        var received = new byte[sent];
        await peer.ReadExactlyAsync(received, Cancel);
        await writing;
        Assert.Equal(data[..sent], received);
    }

    [Fact(Timeout = 180_000)]
    public async Task Tune_WithAnAlgorithmThatEveryKernelPermits_UsesIt()
    {
        var (line, peer) = await ConnectAsync("reno");
        await using var near = line;
        await using var far = peer;

        Assert.Equal("reno", line.Measure()?.CongestionControl);
    }

    [Fact(Timeout = 180_000)]
    public async Task Tune_ThatTheKernelRefuses_LeavesAWorkingSocket()
    {
        var (line, peer) = await ConnectAsync("no-such-thing");
        await using var near = line;
        await using var far = peer;

        await line.WriteAsync(new byte[] { 7 }, Cancel);

        var received = new byte[1];
        await peer.ReadExactlyAsync(received, Cancel);
        Assert.Equal((7, true), (received[0], line.Socket.Connected));
        Assert.Equal(peer.Measure()!.CongestionControl, line.Measure()!.CongestionControl);
    }

    private static async Task<(NetworkPathStream Tuned, NetworkPathStream Peer)> ConnectAsync(string algorithm)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Server.ReceiveBufferSize = 4096;
        listener.Start();
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(listener.LocalEndpoint, Cancel);
        var line = new NetworkPathStream(socket, ownsSocket: true);
        line.Tune(algorithm, new TestClock());
        return (line, new NetworkPathStream(await listener.AcceptSocketAsync(Cancel), ownsSocket: true));
    }
}

using System.Net.Sockets;
using Pico.Agent.Serving;
using Pico.Agent.Sockets;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;
using Pico.Tunnel.Transports;

namespace Pico.Tests.ConnectionEnds;

/// <summary>The server has given up on a closed client, and the agent's socket may still hold that client's job.</summary>
public sealed class PausedServiceTests : IAsyncLifetime
{
    // More than the service's receive buffer takes.
    private const int Job = 60_000;

    private readonly TestClock _clock = new();
    private TunnelPair _tunnel = null!;
    private SocketPair _sockets = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _tunnel = await TunnelPair.CreateAsync();
        _sockets = await SocketPair.ConnectAsync(static socket => socket.SendBufferSize = 2 * Job);
    }

    public ValueTask DisposeAsync()
    {
        _sockets.Dispose();
        return _tunnel.DisposeAsync();
    }

    [Fact(Timeout = 180_000)]
    public async Task Service_ThatReadsAfterTwentyMinutes_GetsTheWholeJob()
    {
        var splice = await SendAndLeaveAsync(Job);

        await PassAsync(TimeSpan.FromMinutes(20), splice);

        Assert.Equal(Job, await SocketPair.CountToEndAsync(_sockets.Peer));
        await Eventually.TrueAsync(() => TcpState.HasTakenAll(_sockets.Near));
        await PassAsync(TimeSpan.FromMinutes(1), splice);
        await splice;
    }

    [Fact(Timeout = 180_000)]
    public async Task Service_ThatNeverReads_IsResetAfterHalfAnHour()
    {
        var splice = await SendAndLeaveAsync(Job);

        await PassAsync(TimeSpan.FromMinutes(31), splice);

        await splice;
        await Assert.ThrowsAsync<SocketException>(() => SocketPair.CountToEndAsync(_sockets.Peer));
    }

    [Fact(Timeout = 180_000)]
    public async Task Service_ThatWritesToTheClosedClient_IsResetAtOnce()
    {
        var splice = await SendAndLeaveAsync(Job);
        await PassAsync(TimeSpan.FromMinutes(1), splice);

        await _sockets.Peer.SendAsync("busy"u8.ToArray(), Stop);

        await splice;
    }

    [Fact(Timeout = 180_000)]
    public async Task HungService_WhoseKernelHasTakenTheGreeting_IsNotWaitedFor() => await await SendAndLeaveAsync(length: 100);

    private async Task<Task> SendAndLeaveAsync(int length)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux tells what is acknowledged.");
        var (client, stream) = await _tunnel.OpenAsync(Stop);
        var splicer = new SocketSplicer(new ReceiveBuffers(1024 * 1024), _clock, new ForwardingStatistics());
        var splice = splicer.RunAsync(stream, new SocketConnection(_sockets.Near));
        await client.WriteAsync(new byte[length], Stop);
        client.CompleteOutput();
        await Eventually.TrueAsync(() => !_sockets.Near.Connected && (length == Job || TcpState.HasTakenAll(_sockets.Near)));
        client.Abort(StreamError.ServiceReset);
        return splice;
    }

    private async Task PassAsync(TimeSpan time, Task splice)
    {
        var end = _clock.GetUtcNow() + time;
        while (_clock.GetUtcNow() < end && await Task.WhenAny(splice, _clock.WhenTimerAsync(typeof(EndPair))) != splice)
            await Task.Run(() => _clock.Advance(TimeSpan.FromSeconds(30)), Stop);
    }
}

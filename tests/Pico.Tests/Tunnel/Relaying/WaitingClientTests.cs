using System.Net.Sockets;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;
using static Pico.Tests.Fixtures.Tunnel.SocketPair;

namespace Pico.Tests.Tunnel.Relaying;

public sealed class WaitingClientTests
{
    private static readonly TimeSpan FirstLook = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly TestClock _clock = new();

    [Theory(Timeout = 60_000)]
    [InlineData(0, 600, true)]
    [InlineData(0, 100, false)]
    [InlineData(5, 600, false)]
    public async Task Fin_MeansThatTheClientHasLeft_OnlyIfLateAndWithoutAByte(int bytes, int milliseconds, bool hasLeft)
    {
        using var pair = await ConnectAsync();
        var waiting = new WaitingClient(pair.Near, peek: null, _clock, Stop);
        Assert.Equal(FirstLook, await _clock.ElapseAsync(typeof(WaitingClient)));
        _clock.Advance(TimeSpan.FromMilliseconds(milliseconds));

        await pair.Peer.SendAsync(new byte[bytes], Stop);
        pair.Peer.Shutdown(SocketShutdown.Send);

        await (hasLeft ? Eventually.TrueAsync(() => waiting.Token.IsCancellationRequested) : _clock.WhenTimerAsync(typeof(WaitingClient)));
        await waiting.DisposeAsync();
        Assert.Equal(hasLeft, waiting.HasLeft);
        Assert.Equal(bytes, await CountToEndAsync(pair.Near));
    }

    [Fact(Timeout = 60_000)]
    public async Task Fin_ThatCameAtOnce_IsAHalfClose_AlsoIfTheProcessLooksLate()
    {
        using var pair = await ConnectAsync();
        var waiting = new WaitingClient(pair.Near, peek: null, _clock, Stop);
        pair.Peer.Shutdown(SocketShutdown.Send);
        await Eventually.TrueAsync(() => TcpState.HasPeerEnded(pair.Near));

        _clock.Advance(TimeSpan.FromSeconds(3));

        Assert.Equal(PollInterval, await _clock.WhenTimerAsync(new(typeof(WaitingClient), "WatchAsync")));
        await waiting.DisposeAsync();
        Assert.False(waiting.HasLeft);
    }

    [Theory(Timeout = 60_000)]
    [InlineData(0)]
    [InlineData(5)]
    public async Task Reset_MeansThatTheClientHasLeft_AlsoBehindItsBytes(int bytes)
    {
        using var pair = await ConnectAsync();
        await using var waiting = new WaitingClient(pair.Near, peek: null, _clock, Stop);
        await pair.Peer.SendAsync(new byte[bytes], Stop);
        pair.Peer.Close(timeout: 0);
        await Eventually.TrueAsync(() => TcpState.IsOver(pair.Near));

        await _clock.ElapseAsync(typeof(WaitingClient));

        await Eventually.TrueAsync(() => waiting.Token.IsCancellationRequested);
        Assert.True(waiting.HasLeft);
    }
}

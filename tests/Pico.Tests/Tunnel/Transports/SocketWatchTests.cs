using System.Net;
using System.Net.Sockets;
using Pico.Core.Tasks;
using Pico.Server.Proxy;
using Pico.Server.Proxy.General;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Tunnel.Transports;

/// <summary>A real connection that nobody reads, polled in simulated time.</summary>
public sealed class SocketWatchTests : IDisposable
{
    private readonly TestClock _time = new();
    private readonly TaskCompletionSource<Exception> _broken = new();
    private readonly Socket _peer = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Socket _near;
    private readonly SocketWatch _watch;

    public SocketWatchTests()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        _peer.Connect(listener.LocalEndpoint);
        _near = listener.AcceptSocket();
        _watch = new(new SocketWatcher(_time), _near, _broken.SetResult);
    }

    public void Dispose()
    {
        _watch.Dispose();
        _near.Dispose();
        _peer.Dispose();
    }

    [Fact]
    public void NewConnection_HasCounters_OnBothSides()
    {
        Assert.True(TcpState.TryGetAcknowledged(_near, out _, out _));
        Assert.True(TcpState.TryGetAcknowledged(_peer, out _, out _));
    }

    [Fact]
    public async Task Connection_ThatIsIdle_HasNoTimer_UntilItIsUsedAgain()
    {
        _watch.BeginWait(isCompleted: true).Dispose();
        Assert.Empty(_time.Timers);

        for (var round = 0; round < 2; round++)
        {
            _watch.RecordUse();
            await PollAsync(2);
            Assert.Empty(_time.Timers);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Reset_WhileTheReaderWaits_IsReported_AlsoIfAWriteTookTheError(bool writes)
    {
        using var wait = _watch.BeginWait();
        await PollAsync(20);
        await ResetAsync();
        if (writes)
            Assert.Throws<SocketException>(() => _near.Send("late"u8));

        await PollAsync(1);

        var cause = await _broken.Task.WaitAsync(TimeSpan.FromSeconds(30), PacedClock.Shared, TestContext.Current.CancellationToken);
        Assert.Equal(SocketError.ConnectionReset, Assert.IsType<SocketException>(cause).SocketErrorCode);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Reset_AfterOurHalfClose_IsReported_AlsoIfItsErrorIsGone(bool isErrorTaken)
    {
        using var wait = _watch.BeginWait();
        _watch.RecordHalfClose();
        _near.Shutdown(SocketShutdown.Send);
        await ResetAsync();
        if (isErrorTaken)
            Assert.Equal(SocketError.ConnectionReset, TcpState.TakeError(_near));

        await PollAsync(2);

        Assert.True(_watch.IsEnded);
    }

    [Fact]
    public async Task Reset_AfterPollsThatLackedMemory_IsReported()
    {
        _watch.OnStandstill = static () => throw new InsufficientMemoryException();
        using var wait = _watch.BeginWait();
        await PollAsync(1); // a standstill shows at the second poll
        for (var failures = 0; failures < 3; failures++)
        {
            await PollAsync(1);
            await _time.ElapseAsync(typeof(ProcessLoop));
        }

        await ResetAsync();

        await PollAsync(1);

        Assert.True(_watch.IsEnded);
    }

    [Fact]
    public async Task Reset_WhileEarlierBytesStillFlow_IsLeftToTheReader()
    {
        await ResetAsync();

        for (var piece = 0; piece < 10; piece++)
        {
            using var wait = _watch.BeginWait();
            await PollAsync(1);
        }

        Assert.False(_watch.IsEnded);
        Assert.Throws<SocketException>(() => _near.Receive(new byte[1]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task OrderlyEnd_BehindABacklog_IsNoBreak_AlsoIfThePeerRefusesLaterBytes(bool sendsLate)
    {
        using var wait = _watch.BeginWait();
        _peer.Send("answer"u8);
        _peer.Close();
        await Eventually.TrueAsync(() => TcpState.HasPeerEnded(_near));
        if (sendsLate)
        {
            _near.Send("late"u8);
        }
        else
        {
            _watch.RecordHalfClose();
            _near.Shutdown(SocketShutdown.Send);
        }

        await Eventually.TrueAsync(() => TcpState.IsOver(_near));
        await PollAsync(10);

        Assert.False(_watch.IsEnded);
        Assert.Equal(6, _near.Receive(new byte[10]));
        Assert.Equal(0, _near.Receive(new byte[10]));
    }

    [Fact]
    public async Task OrderlyEnd_BehindABacklog_IsNoBreak_AlsoIfAWriteTookTheErrorOfALaterReset()
    {
        using var wait = _watch.BeginWait();
        _peer.Send("job"u8);
        _peer.Shutdown(SocketShutdown.Send);
        await ResetAsync();
        Assert.Throws<SocketException>(() => _near.Send("late"u8));

        await PollAsync(10);

        Assert.False(_watch.IsEnded);
        Assert.Equal(3, _near.Receive(new byte[10]));
    }

    [Fact]
    public async Task ClosedClient_BehindABacklogThatNeverMoves_IsReportedAtItsLimit()
    {
        _watch.LimitStandstill(10 * SocketWatcher.Interval);
        using var wait = _watch.BeginWait();
        _peer.Shutdown(SocketShutdown.Send);
        await ResetAsync();

        await PollAsync(11);
        Assert.False(_watch.IsEnded);
        await PollAsync(1);

        Assert.True(_watch.IsEnded);
    }

    [Fact]
    public async Task ClosedClient_BehindABacklogThatMovesSlowly_IsKept()
    {
        _watch.LimitStandstill(10 * SocketWatcher.Interval);
        _peer.Shutdown(SocketShutdown.Send);
        await ResetAsync();

        for (var piece = 0; piece < 5; piece++)
        {
            using var wait = _watch.BeginWait();
            await PollAsync(10);
        }

        Assert.False(_watch.IsEnded);
    }

    [Fact]
    public async Task HalfClosedClient_BehindABacklogThatNeverMoves_IsKept()
    {
        _watch.LimitStandstill(10 * SocketWatcher.Interval);
        using var wait = _watch.BeginWait();
        _peer.Shutdown(SocketShutdown.Send);

        await PollAsync(50);

        Assert.False(_watch.IsEnded);
    }

    [Fact]
    public void UpgradedStream_OfTheGeneralPath_ThatBroke_WaitsForItsClientOnlyWhileThatTakesBytes()
    {
        using var clock = new ExchangeClock(new ProxyOptions(), _time, CancellationToken.None);
        clock.Upgraded();
        _time.Advance(TimeSpan.FromDays(1));

        clock.StreamBroke();
        _time.Advance(TimeSpan.FromSeconds(29));
        clock.Touch();
        _time.Advance(TimeSpan.FromSeconds(29));
        Assert.False(clock.Token.IsCancellationRequested);
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.True(clock.Token.IsCancellationRequested);
    }

    private async Task ResetAsync()
    {
        _peer.Close(timeout: 0);
        await Eventually.TrueAsync(() => TcpState.IsOver(_near));
    }

    // Without a synchronization context, the poll runs inside of Advance.
    private Task PollAsync(int times) => Task.Run(async () =>
    {
        for (var i = 0; i < times; i++)
            Assert.Equal(SocketWatcher.Interval, await _time.ElapseAsync(typeof(SocketWatcher)));
    });
}

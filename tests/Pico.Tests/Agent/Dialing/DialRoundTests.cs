using System.Threading.Channels;
using Pico.Agent.Dialing;
using Pico.Agent.Net;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.Dialing;

/// <summary>When a dial to a server gets another beside it, in simulated time.</summary>
public sealed class DialRoundTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly TestClock _clock = new();
    private readonly Channel<Dial> _dials = Channel.CreateUnbounded<Dial>();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 60_000)]
    public async Task Resume_ThatStandsInAQueueForNineteenSeconds_KeepsItsPlace_AndAddsThreeDials()
    {
        var round = RunAsync("a", DialMode.Resume);
        List<Dial> dials = [await NextAsync()];
        foreach (var seconds in new[] { 1, 2.5, 6.25 })
        {
            Assert.Equal(Second * seconds, await _clock.ElapseAsync(typeof(DialRace<>)));
            dials.Add(await NextAsync());
        }

        Assert.Equal(10 * Second, await _clock.WhenTimerAsync(typeof(DialRace<>)));
        _clock.Advance(9.25 * Second);
        Assert.DoesNotContain(dials, dial => dial.Cancelled.IsCancellationRequested);

        Assert.Equal(dials[0].Upgrade(), await round);
        Assert.All(dials.Skip(1), dial => Assert.True(dial.Cancelled.IsCancellationRequested));
        Assert.Equal(0, _dials.Reader.Count);
    }

    [Fact(Timeout = 60_000)]
    public async Task Resume_WhoseHandshakeMakesProgress_GetsNoSecondDial()
    {
        var round = RunAsync("a", DialMode.Resume);
        var dial = await NextAsync();
        Assert.Equal(Second, await _clock.WhenTimerAsync(typeof(DialRace<>)));
        _clock.Advance(0.75 * Second);

        dial.Attempt.RecordProgress();
        _clock.Advance(0.25 * Second);
        Assert.Equal(0.75 * Second, await _clock.WhenTimerAsync(typeof(DialRace<>)));

        Assert.Equal(dial.Upgrade(), await round);
        Assert.Equal(0, _dials.Reader.Count);
    }

    [Fact(Timeout = 60_000)]
    public async Task Resume_WhoseFirstDialHangsWhileOthersAreRefused_DialsTwiceASecond()
    {
        var round = RunAsync("a", DialMode.Resume);
        await NextAsync();
        Assert.Equal(Second, await _clock.ElapseAsync(typeof(DialRace<>)));

        for (var refusals = 0; refusals < 5; refusals++)
        {
            var dial = await NextAsync();
            await _clock.WhenTimerAsync(typeof(DialRace<>));
            var pause = _clock.WhenNextTimerAsync(typeof(DialRace<>));
            dial.Result.SetException(new TunnelException(TunnelError.Draining, "HTTP 503"));
            Assert.Equal(0.5 * Second, await pause);
            _clock.Advance(await pause);
        }

        Assert.Equal((await NextAsync()).Upgrade(), await round);
    }

    [Fact(Timeout = 60_000)]
    public async Task NewTunnel_WhoseDialHangs_TriesTheOtherAddressSoon_AndBothAgainAfterTheTimeOut()
    {
        var round = RunAsync("ab", DialMode.Patient);
        Assert.Equal("ab", (await NextAsync()).Addresses);

        Assert.Equal(Second, await _clock.ElapseAsync(typeof(DialRace<>)));
        Assert.Equal("b", (await NextAsync()).Addresses);
        Assert.Equal(5 * Second, await _clock.ElapseAsync(typeof(DialRace<>)));
        var third = await NextAsync();

        Assert.Equal("ab", third.Addresses);
        Assert.Equal(third.Upgrade(), await round);
    }

    [Fact(Timeout = 60_000)]
    public async Task Address_ThatRefuses_LeavesTheOthersToBeTried_AndItsAnswerIsTold()
    {
        var round = RunAsync("abc", DialMode.Brief);

        (await NextAsync()).Result.SetException(new TunnelException(TunnelError.Draining, "HTTP 503"));
        var second = await NextAsync();
        second.Result.SetException(new TunnelException(TunnelError.TransportLost, "silent", new TimeoutException()));
        var third = await NextAsync();
        third.Result.SetException(new TunnelException(TunnelError.TransportLost, "silent", new TimeoutException()));

        Assert.Equal(("bc", "c"), (second.Addresses, third.Addresses));
        Assert.Equal("HTTP 503", (await Assert.ThrowsAsync<TunnelException>(() => round)).Message);
    }

    [Fact(Timeout = 60_000)]
    public async Task Credential_ThatIsRefused_IsShownToNoOtherAddress()
    {
        var round = RunAsync("ab", DialMode.Patient);

        (await NextAsync()).Result.SetException(new TunnelException(TunnelError.Unauthorized, "HTTP 401"));

        Assert.Equal(TunnelError.Unauthorized, (await Assert.ThrowsAsync<TunnelException>(() => round)).Error);
        Assert.Equal(0, _dials.Reader.Count);
    }

    [Fact]
    public void Segments_AfterTwoStallsInARow_AreSmallForAnHour_AndThenOnlyBesideAnotherDial()
    {
        var segments = new SegmentSize(_clock);
        var together = _clock.GetTimestamp();
        _clock.Advance(3 * Second);
        Assert.False(segments.RecordStall(together));
        Assert.False(segments.RecordStall(together));
        Assert.False(segments.IsSmall(isBesideAnother: true));

        Assert.True(segments.RecordStall(_clock.GetTimestamp()));

        Assert.True(segments.IsSmall(isBesideAnother: false));
        _clock.Advance(TimeSpan.FromHours(1));
        Assert.Equal((false, true), (segments.IsSmall(isBesideAnother: false), segments.IsSmall(isBesideAnother: true)));
    }

    private ValueTask<Dial> NextAsync() => _dials.Reader.ReadAsync(Cancel);

    /// <summary>The first address of each attempt takes the connection. The test decides the rest.</summary>
    private Task<DialedTransport> RunAsync(string addresses, DialMode mode) => new DialRound(addresses.Length, mode, 5 * Second, _clock).RunAsync(
        (attempt, cancelled) =>
        {
            attempt.RecordConnected(0);
            var dial = new Dial(attempt, new string(attempt.Choose(addresses.ToCharArray())), cancelled);
            _dials.Writer.TryWrite(dial);
            return dial.Result.Task.WaitAsync(cancelled);
        },
        Cancel);

    private sealed record Dial(DialRound.Attempt Attempt, string Addresses, CancellationToken Cancelled)
    {
        public TaskCompletionSource<DialedTransport> Result { get; } = new();

        public DialedTransport Upgrade()
        {
            var dialed = new DialedTransport(new Wire().Client, new Credential(""));
            Result.SetResult(dialed);
            return dialed;
        }
    }
}

using Pico.Agent.Dialing;
using Pico.Agent.Tunnels;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.Dialing;

/// <summary>How often an agent dials while it reaches no node, in simulated time.</summary>
public sealed class DialPaceTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinDelay = Second / 4;
    private static readonly TimeSpan MaxDelay = 5 * Second;
    private static readonly DialRule Rule = new(MinDelay, MaxDelay);

    private readonly TestClock _clock = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(0.0)]
    [InlineData(1.0)]
    public void Agent_WithNothingToSave_DialsAtMostFifteenTimesInTenSeconds_AndAtLeastEveryTwo(double chance)
    {
        var dials = Simulate(isHurried: false, chance, 10 * Second);

        Assert.InRange(dials.Count, 6, 15);
        Assert.InRange(Pauses(dials).Max(), TimeSpan.Zero, 2 * Second);
    }

    [Theory]
    [InlineData(true, 10, 0.5)]
    [InlineData(true, 120, 2)]
    [InlineData(false, 120, 5)]
    public void Pauses_OfAnOutage_GrowToTheirBound(bool isHurried, int seconds, double longest) =>
        Assert.Equal(longest * Second, Pauses(Simulate(isHurried, chance: 1, seconds * Second)).Max());

    [Theory]
    [InlineData(5, 8, false, 5)]
    [InlineData(5, 8, true, 0.1)]
    [InlineData(0.05, 0.05, true, 0.05)]
    public void FirstPause_ObeysTheOptions_ButSessionsDoNotWaitForTheLeastDelay(double min, double max, bool isHurried, double expected)
    {
        var pace = new DialPace(new DialRule(min * Second, max * Second), () => 1);

        pace.RecordDial(TimeSpan.Zero);
        pace.RecordFailure(TimeSpan.Zero);

        Assert.Equal(expected * Second, pace.Pause(TimeSpan.Zero, isHurried));
    }

    [Fact]
    public void Tunnel_ThatIsLostLateInAnOutage_IsInAHurryAgain()
    {
        var pace = new DialPace(Rule, () => 1);
        for (var seconds = 0; seconds < 60; seconds++)
            pace.RecordFailure(seconds * Second);

        pace.Restart();
        pace.RecordDial(60 * Second);
        pace.RecordFailure(60 * Second);

        Assert.Equal(Second / 10, pace.Pause(60 * Second, isHurried: true));
    }

    [Fact(Timeout = 60_000)]
    public async Task Tunnels_ThatWaitTogether_GetOneTurnForEachPause_AndAllGoWhenANodeAnswers()
    {
        var (network, dialer) = await FailOnceAsync(TunnelError.TransportLost);
        var waits = Enumerable.Range(0, 4).Select(_ => WaitAsync(dialer, isHurried: false)).ToList();

        _clock.Advance(MinDelay);
        await _clock.WhenTimerAsync(typeof(DialTurns), count: 3);
        Assert.Equal([MinDelay, MinDelay, MinDelay], _clock.TimeLeftOf(typeof(DialTurns)));
        waits.Remove(await Task.WhenAny(waits));
        Assert.DoesNotContain(waits, wait => wait.IsCompleted);

        network.Error = null;
        await dialer.RedialAsync(default, skipped: 0, DialMode.Patient, Cancel);
        await Task.WhenAll(waits);
        Assert.Null(dialer.Problem);
    }

    [Fact(Timeout = 60_000)]
    public async Task Tunnel_WithSomethingToSave_GetsItsTurnBeforeAnIdleOne()
    {
        var (_, dialer) = await FailOnceAsync(TunnelError.TransportLost);
        var (idle, hurried) = (WaitAsync(dialer, isHurried: false), WaitAsync(dialer, isHurried: true));

        _clock.Advance(DialRule.FirstPause);

        await hurried;
        Assert.False(idle.IsCompleted);
    }

    [Theory]
    [InlineData(TunnelError.Draining, "refused")] // a balancer's 503
    [InlineData(TunnelError.Unauthorized, null)]
    public async Task Dial_ThatIsRefused_MakesTunnelsTakeTurns_UnlessANodeHasJudgedTheCredential(TunnelError error, string? problem) =>
        Assert.Equal(problem, (await FailOnceAsync(error)).Dialer.Problem);

    [Theory]
    [InlineData(0, 1, 0)]
    [InlineData(2, 0, 4)]
    [InlineData(2, 1, 12)]
    [InlineData(100, 1, 30)]
    public void Tunnel_ThatIsRelayed_IsReplacedLaterTheLongerItsBreakWas(int breakSeconds, double chance, int expected) =>
        Assert.Equal(expected * Second, new ResumeTries(() => chance).ReplaceAfter(breakSeconds * Second));

    /// <summary>The times of all dials, when two tunnels are lost at once and each dial fails at once.</summary>
    private static List<TimeSpan> Simulate(bool isHurried, double chance, TimeSpan duration)
    {
        var pace = new DialPace(Rule, () => chance);
        List<TimeSpan> dials = [];
        for (var now = TimeSpan.Zero; now <= duration; now += dials.Count < 2 ? TimeSpan.Zero : pace.Pause(now, isHurried))
        {
            dials.Add(now);
            pace.RecordDial(now);
            pace.RecordFailure(now);
        }

        return dials;
    }

    private static Task WaitAsync(SharedDialer dialer, bool isHurried) => dialer.Plan(Setback.NoNode, count: 1, isHurried: () => isHurried).WaitAsync(Cancel);

    private static IEnumerable<TimeSpan> Pauses(List<TimeSpan> dials) => dials.Zip(dials.Skip(1), static (one, next) => next - one);

    private async Task<(Network Network, SharedDialer Dialer)> FailOnceAsync(TunnelError error)
    {
        var network = new Network(_clock) { Error = error };
        var dialer = new SharedDialer(network, Rule, () => 1, _clock);
        await Assert.ThrowsAsync<TunnelException>(() => dialer.DialAsync(new Credential(""), DialMode.Patient, among: null, Cancel));
        return (network, dialer);
    }

    /// <summary>Answers each dial at once.</summary>
    private sealed class Network(TimeProvider time) : ITunnelDialer
    {
        public TunnelError? Error { get; set; }

        public SegmentSize Segments { get; } = new(time);

        public Task<Credential> ReadCredentialAsync(CancellationToken cancellationToken) => Task.FromResult(new Credential(""));

        public Task<DialedTransport> DialAsync(Credential credential, DialMode mode, int[]? among, CancellationToken cancellationToken) =>
            Error is { } error
            ? Task.FromException<DialedTransport>(new TunnelException(error, "refused."))
            : Task.FromResult(new DialedTransport(new Wire().Client, credential));

        public Task<DialedTransport> RedialAsync(Credential credential, DialWay home, int skipped, DialMode mode, CancellationToken cancellationToken) =>
            DialAsync(new Credential(""), mode, among: null, cancellationToken);
    }
}

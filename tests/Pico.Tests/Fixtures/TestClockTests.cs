namespace Pico.Tests.Fixtures;

public sealed class TestClockTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimerOwner Own = typeof(TestClockTests);

    private readonly TestClock _clock = new();

    [Fact]
    public async Task Wait_ForATimerThatIsArmedLater_EndsOnlyThen()
    {
        var armed = _clock.WhenTimerAsync(Own with { Method = nameof(PauseAsync) });
        var other = Task.Delay(2 * Second, _clock);
        Assert.False(armed.IsCompleted);

        var delay = PauseAsync(2 * Second);
        Assert.Equal(2 * Second, await armed);
        _clock.Advance(2 * Second);

        await Task.WhenAll(delay, other);
        Assert.Empty(_clock.Timers);
    }

    [Fact]
    public async Task Timers_ThatRepeatChangeOrEnd_AreListedWithTheTimeLeft()
    {
        var ticks = 0;
        using var repeating = _clock.CreateTimer(_ => ticks++, null, Second, 3 * Second);
        using var changed = _clock.CreateTimer(_ => { }, null, Second, Timeout.InfiniteTimeSpan);
        using var stopped = _clock.CreateTimer(_ => { }, null, 9 * Second, Timeout.InfiniteTimeSpan);
        using var fired = _clock.CreateTimer(_ => { }, null, TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        await _clock.CreateTimer(_ => { }, null, 9 * Second, Second).DisposeAsync();
        changed.Change(20 * Second, Timeout.InfiniteTimeSpan);
        stopped.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        _clock.Advance(5 * Second);

        Assert.Equal(2, ticks);
        Assert.Equal([2 * Second, 15 * Second], _clock.TimeLeftOf(Own));
        Assert.Equal(15 * Second, await _clock.WhenTimerAsync(Own));
    }

    [Fact]
    public async Task Timer_ThatArmsItselfAgain_IsFoundEachTime()
    {
        var (ticks, timer) = (0, (ITimer?)null);
        timer = _clock.CreateTimer(_ => timer!.Change(++ticks * Second, Timeout.InfiniteTimeSpan), null, Second, Timeout.InfiniteTimeSpan);

        Assert.Equal(Second, await _clock.ElapseAsync(Own));
        Assert.Equal(Second, await _clock.ElapseAsync(Own));
        Assert.Equal(2 * Second, await _clock.ElapseAsync(Own));

        Assert.Equal([3 * Second], _clock.TimeLeftOf(Own));
    }

    [Fact]
    public async Task Wait_ForTheNextTimer_IgnoresOneThatIsArmedAlready()
    {
        using var timer = _clock.CreateTimer(_ => { }, null, Second, Timeout.InfiniteTimeSpan);
        var next = _clock.WhenNextTimerAsync(Own);
        Assert.False(next.IsCompleted);

        timer.Change(2 * Second, Timeout.InfiniteTimeSpan);

        Assert.Equal(2 * Second, await next);
    }

    [Fact]
    public async Task Timer_OfAWaitThatHasEnded_IsNotListedDuringItsContinuation()
    {
        var ended = new TaskCompletionSource();
        var listed = ended.Task.WaitAsync(Second, _clock).ContinueWith(_ => _clock.Timers, TaskContinuationOptions.ExecuteSynchronously);
        Assert.Single(_clock.Timers);

        ended.SetResult();

        Assert.Empty(await listed);
    }

    private async Task PauseAsync(TimeSpan length) => await Task.Delay(length, _clock);
}

using Pico.Tunnel.Connections;

namespace Pico.Tests.Tunnel.Connections;

public sealed class SharedTicksTests
{
    private static readonly TimeSpan Never = Timeout.InfiniteTimeSpan;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly TestClock _clock = new();
    private readonly SharedTicks _ticks;
    private readonly List<string> _fired = [];

    public SharedTicksTests() => _ticks = new SharedTicks(_clock);

    [Fact]
    public void Timers_OfOneMoment_ShareOneTimerOfTheClock_AndEachFiresOnce()
    {
        string[] names = [.. Enumerable.Range(0, 1000).Select(number => $"{number}")];
        foreach (var (number, name) in names.Index())
            Start(name, Second + TimeSpan.FromMilliseconds((number % 40) - 20));

        Assert.Equal([Second], _clock.TimeLeftOf(typeof(SharedTicks)));
        _clock.Advance(Second - TimeSpan.FromMilliseconds(1));
        Assert.Empty(_fired);
        _clock.Advance(10 * Second);
        Assert.Equal(names, _fired);
        Assert.Empty(_clock.Timers);
    }

    [Fact]
    public void Timer_ThatIsChanged_FiresOnlyAtItsNewTime()
    {
        Start("later", Second).Change(3 * Second, Never);
        Start("sooner", 3 * Second).Change(Second, Never);
        Start("stopped", Second).Change(Never, Never);

        _clock.Advance(2 * Second);
        Assert.Equal(["sooner"], _fired);
        _clock.Advance(2 * Second);
        Assert.Equal(["sooner", "later"], _fired);
    }

    [Fact]
    public void Timer_DisposedOfByAnEarlierOneOfItsMoment_DoesNotFire_AndCannotBeSetAgain()
    {
        ITimer? second = null;
        _ticks.CreateTimer(_ => second!.Dispose(), null, Second, Never);
        second = Start("second", Second, period: Second);
        Start("third", Second);

        _clock.Advance(5 * Second);

        Assert.Equal(["third"], _fired);
        Assert.False(second.Change(Second, Never));
        Assert.Empty(_clock.Timers);
    }

    [Fact]
    public void Timer_SetByItsOwnCallbackForNow_WaitsForTheNextMoment()
    {
        var (timer, calls) = ((ITimer?)null, 0);
        timer = _ticks.CreateTimer(_ => timer!.Change(++calls < 100 ? TimeSpan.Zero : Never, Never), null, Second, Never);

        _clock.Advance(Second);

        Assert.Equal(1, calls);
        Assert.Equal([SharedTicks.Step], _clock.TimeLeftOf(typeof(SharedTicks)));
    }

    [Fact]
    public void PeriodicTimer_KeepsItsMoments_AndDoesNotMakeUpForAPause()
    {
        Start("periodic", Second, period: Second);

        _clock.Advance(Second + TimeSpan.FromMilliseconds(300));
        Assert.Equal([TimeSpan.FromMilliseconds(700)], _clock.TimeLeftOf(typeof(SharedTicks)));
        _clock.Advance(60 * Second);

        Assert.Equal(2, _fired.Count);
    }

    private ITimer Start(string name, TimeSpan due, TimeSpan? period = null) => _ticks.CreateTimer(_ => _fired.Add(name), null, due, period ?? Never);
}

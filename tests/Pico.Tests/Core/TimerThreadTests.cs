using System.Threading.Channels;
using Pico.Core;

namespace Pico.Tests.Core;

/// <summary>The timers of an agent at rest. They run in real time, so the tests assert order and least times only.</summary>
public sealed class TimerThreadTests
{
    private static readonly TimeSpan Never = Timeout.InfiniteTimeSpan;

    private readonly TimerThread _timers = new("test timers");
    private readonly Channel<string> _fired = Channel.CreateUnbounded<string>();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 180_000)]
    public async Task Timer_ThatIsDueSooner_WakesTheThread_AndRunsOnIt()
    {
        await using var late = Create("late", TimeSpan.FromDays(40));
        await using var first = Create("first", TimeSpan.Zero);
        await NextAsync();
        var began = _timers.GetTimestamp();

        await using var soon = _timers.CreateTimer(_ => _fired.Writer.TryWrite(Thread.CurrentThread.Name!), null, TimeSpan.FromMilliseconds(100), Never);

        Assert.Equal("test timers", await NextAsync());
        Assert.True(_timers.GetElapsedTime(began) >= TimeSpan.FromMilliseconds(90));
    }

    [Fact(Timeout = 180_000)]
    public async Task Timer_ThatWasChangedOrDisposedOf_DoesNotFire_WhileAPeriodicOneGoesOn()
    {
        await using var changed = Create("changed", TimeSpan.FromHours(1));
        var disposed = Create("disposed", TimeSpan.FromHours(1));
        await disposed.DisposeAsync();
        Assert.False(disposed.Change(TimeSpan.Zero, Never));
        Assert.True(changed.Change(Never, Never));

        await using var periodic = _timers.CreateTimer(_ => _fired.Writer.TryWrite("periodic"), null, TimeSpan.Zero, TimeSpan.FromMilliseconds(10));

        for (var i = 0; i < 5; i++)
            Assert.Equal("periodic", await NextAsync());
    }

    [Fact(Timeout = 180_000)]
    public async Task Timer_InStep_JoinsAWakeUpInItsSecondHalf_ButNoEarlierOne()
    {
        await using var inStep = Create("in step", Never);
        var began = _timers.GetTimestamp();
        TimerThread.ChangeInStep(inStep, TimeSpan.FromSeconds(2));
        await using var other = Create("other", TimeSpan.FromSeconds(1.2));
        await using var early = _timers.CreateTimer(_ => { }, null, TimeSpan.Zero, Never);

        Assert.Equal("in step", await NextAsync());
        Assert.True(_timers.GetElapsedTime(began) >= TimeSpan.FromSeconds(1));
        Assert.Equal("other", await NextAsync());

        TimerThread.ChangeInStep(inStep, TimeSpan.FromMilliseconds(10));
        Assert.Equal("in step", await NextAsync());
    }

    [Fact(Timeout = 180_000)]
    public async Task Timer_ThatIsCancelled_DoesNotFire_AndLaterOnesDo()
    {
        await using var cancelled = Create("cancelled", TimeSpan.FromHours(1));
        await using var first = Create("first", TimeSpan.Zero);
        await NextAsync();

        Assert.False(TimerThread.TryCancel(first));
        Assert.True(TimerThread.TryCancel(cancelled));
        Assert.False(TimerThread.TryCancel(cancelled));

        await using var later = Create("later", TimeSpan.FromMilliseconds(10));
        Assert.Equal("later", await NextAsync());
    }

    [Fact]
    public void SimulatedClock_KeepsItsOwnTimers()
    {
        var clock = new TestClock();

        Assert.Same(clock, TimerThread.For(clock));
        Assert.Same(clock, TimerThread.ForFiles(clock));
    }

    private ITimer Create(string name, TimeSpan due) => _timers.CreateTimer(_ => _fired.Writer.TryWrite(name), null, due, Never);

    private ValueTask<string> NextAsync() => _fired.Reader.ReadAsync(Cancel);
}

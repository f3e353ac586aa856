namespace Pico.Tests.Fixtures;

/// <summary>A clock for real servers. The timers of <paramref name="owner"/> stand still until the test advances <see cref="Clock"/>.</summary>
internal sealed class HeldTimers(TimerOwner owner) : DelegatingClock
{
    public TestClock Clock { get; } = new();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) => owner.Includes(TimerOwner.Find(callback))
        ? Clock.CreateTimer(callback, state, dueTime, period)
        : base.CreateTimer(callback, state, dueTime, period);
}

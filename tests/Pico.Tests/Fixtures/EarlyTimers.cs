namespace Pico.Tests.Fixtures;

/// <summary>A clock whose timers fire 2 ms early. The system's timers do that, because they count in the kernel's ticks and timestamps do not.</summary>
internal sealed class EarlyTimers(TestClock clock) : TimeProvider
{
    /// <summary>How much too early a timer fires. A timer that is not longer than this is on time.</summary>
    public static readonly TimeSpan Lead = TimeSpan.FromMilliseconds(2);

    public override long TimestampFrequency => clock.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

    public override long GetTimestamp() => clock.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        clock.CreateTimer(callback, state, dueTime > Lead ? dueTime - Lead : dueTime, period);
}

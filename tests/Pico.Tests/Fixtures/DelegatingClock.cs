namespace Pico.Tests.Fixtures;

/// <summary>The base of a clock that differs from the <see cref="PacedClock"/> in one respect.</summary>
internal abstract class DelegatingClock : TimeProvider
{
    public override long TimestampFrequency => PacedClock.Shared.TimestampFrequency;

    public override long GetTimestamp() => PacedClock.Shared.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        PacedClock.Shared.CreateTimer(callback, state, dueTime, period);
}

namespace Pico.Tests;

/// <summary>Lets the product's waits last four times as long, where a test must act within one of them on a busy machine.</summary>
internal sealed class SlowClock : TimeProvider
{
    private const int Factor = 4;

    public override long GetTimestamp() => base.GetTimestamp() / Factor;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(callback, state, dueTime > TimeSpan.Zero ? Factor * dueTime : dueTime, period);
}

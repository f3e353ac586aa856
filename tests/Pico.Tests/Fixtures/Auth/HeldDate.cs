namespace Pico.Tests.Fixtures.Auth;

/// <summary>A clock whose date stands still until the test moves it, so that no token expires before the test is ready. Timers run as always.</summary>
internal sealed class HeldDate : DelegatingClock
{
    private long _ticks = PacedClock.Shared.GetUtcNow().UtcTicks;
    private long _heldTimestamp; // 0 while elapsed time runs

    /// <summary>Raised with a new timer's due time, on the thread that creates it. So a test can act at the moment when a time-out begins.</summary>
    public event Action<TimeSpan>? CreatingTimer;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        CreatingTimer?.Invoke(dueTime);
        return base.CreateTimer(callback, state, dueTime, period);
    }

    public override DateTimeOffset GetUtcNow() => new(Volatile.Read(ref _ticks), TimeSpan.Zero);

    public override long GetTimestamp() => Volatile.Read(ref _heldTimestamp) is not 0 and var held ? held : base.GetTimestamp();

    public void Advance(TimeSpan time) => Interlocked.Add(ref _ticks, time.Ticks);

    /// <summary>No time elapses during <paramref name="work"/>, so it exceeds a rate however slow the machine is.</summary>
    public async Task InNoTimeAsync(Func<Task> work)
    {
        Volatile.Write(ref _heldTimestamp, base.GetTimestamp());
        try
        {
            await work();
        }
        finally
        {
            Volatile.Write(ref _heldTimestamp, 0);
        }
    }
}

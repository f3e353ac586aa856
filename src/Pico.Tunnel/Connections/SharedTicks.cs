namespace Pico.Tunnel.Connections;

/// <summary>
/// Coalesces the timers of all tunnels onto shared ticks (<c>Moment</c>). A separate timer would wake two threads, which costs more than its work, and the
/// runtime scans all its timers whenever one fires. So each tick has one runtime timer, whose thread runs the callbacks in sequence. They must not block.
/// </summary>
/// <param name="time">The clock, which creates each tick's timer.</param>
public sealed class SharedTicks(TimeProvider time) : TimeProvider
{
    /// <summary>The time between two ticks.</summary>
    public static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);

    /// <summary>The tick interval for timers that need little precision.</summary>
    public static readonly TimeSpan QuietStep = TimeSpan.FromSeconds(1);

    private static readonly SharedTicks OfProcess = new(System);

    private readonly Lock _lock = new();
    private readonly long _origin = time.GetTimestamp() / time.TimestampFrequency * time.TimestampFrequency; // a full second, as After expects
    private readonly Dictionary<long, Moment> _moments = []; // under _lock; by their number of steps since _origin

    /// <inheritdoc/>
    public override long TimestampFrequency => time.TimestampFrequency;

    /// <summary>Returns the provider for a server's per-tunnel and per-upstream timers. Only the system clock is coalesced.</summary>
    public static TimeProvider For(TimeProvider time) => time == System ? OfProcess : time;

    /// <summary>The time until the first tick that is at least <paramref name="delay"/> away.</summary>
    public static TimeSpan After(TimeSpan delay, TimeProvider time) => After(delay, Step, time);

    /// <summary>Extends <paramref name="delay"/> to the next tick, for ticks <paramref name="step"/> apart. The step must divide a second.</summary>
    public static TimeSpan After(TimeSpan delay, TimeSpan step, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(time);
        var withinSecond = time.GetElapsedTime(0, time.GetTimestamp() % time.TimestampFrequency);
        var past = (withinSecond + delay).Ticks % step.Ticks;
        return past == 0 ? delay : delay + step - TimeSpan.FromTicks(past);
    }

    /// <inheritdoc/>
    public override long GetTimestamp() => time.GetTimestamp();

    /// <summary>
    /// Creates a timer that fires at the nearest tick, so up to half a <see cref="Step"/> early.
    /// Disposing of it does not wait for a callback that is running.
    /// </summary>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Entry(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private bool Change(Entry timer, TimeSpan dueTime, TimeSpan period, bool isLast)
    {
        lock (_lock)
        {
            if (timer.IsDisposed)
                return false;
            (timer.Period, timer.IsDisposed) = (period, isLast);
            timer.Node.List?.Remove(timer.Node);
            if (dueTime != Timeout.InfiniteTimeSpan)
                Arm(timer, GetElapsedTime(_origin) + dueTime);
            return true;
        }
    }

    /// <summary>The caller holds the lock.</summary>
    private void Arm(Entry timer, TimeSpan due)
    {
        // A past tick is never chosen. It would fire at once, and a periodic timer would replay every missed period.
        var now = GetElapsedTime(_origin);
        var number = Math.Max((due + (Step / 2)).Ticks / Step.Ticks, (now.Ticks / Step.Ticks) + 1);
        if (!_moments.TryGetValue(number, out var moment))
        {
            moment = _moments[number] = new Moment(number);
            // The timer serves many tunnels, and must not keep the context of the request that happened to start it.
            using (ExecutionContext.SuppressFlow())
                moment.Timer = time.CreateTimer(Fire, moment, moment.Due - now, Timeout.InfiniteTimeSpan);
        }

        moment.Entries.AddLast(timer.Node);
    }

    private void Fire(object? state)
    {
        var moment = (Moment)state!;
        lock (_lock)
        {
            _moments.Remove(moment.Number);
            moment.Timer?.Dispose();
        }

        while (TakeNext(moment) is { } timer)
            timer.Fire();
    }

    private Entry? TakeNext(Moment moment)
    {
        lock (_lock)
        {
            if (moment.Entries.First?.Value is not { } timer)
                return null;
            moment.Entries.RemoveFirst();
            if (timer.Period > TimeSpan.Zero)
                Arm(timer, moment.Due + timer.Period);
            return timer;
        }
    }

    /// <summary>The timers that fire together. The lock guards them.</summary>
    private sealed class Moment(long number)
    {
        public long Number => number;

        public TimeSpan Due => TimeSpan.FromTicks(number * Step.Ticks);

        public LinkedList<Entry> Entries { get; } = new();

        public ITimer? Timer { get; set; }
    }

    /// <summary>A timer. The lock guards its properties.</summary>
    private sealed class Entry(SharedTicks ticks, TimerCallback callback, object? state) : ITimer
    {
        /// <summary>The timer's node in a tick's list, while it is armed.</summary>
        public LinkedListNode<Entry> Node => field ??= new(this);

        public TimeSpan Period { get; set; }

        public bool IsDisposed { get; set; }

        public void Fire() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period) => ticks.Change(this, dueTime, period, isLast: false);

        public void Dispose() => ticks.Change(this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, isLast: true);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}

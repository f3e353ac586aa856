namespace Pico.TestSupport;

/// <summary>
/// The clock for tests that run servers or agents in their own process. It follows real time, but slows down while this process is starved.
/// So a time-out fires when its peer does not answer, and not because the thread with the answer got no processor.
/// </summary>
/// <remarks>
/// A heartbeat advances it by a capped step, so a process that stands still loses no time. <see cref="ProcessorShare"/> sets its speed.
/// The date stays the real one, since certificates and files have that too. The timers of the kernel, Kestrel and HttpClient are not covered.
/// </remarks>
public sealed class PacedClock : TimeProvider
{
    /// <summary>The clock has its full speed while each thread with work gets this share of a processor.</summary>
    private const double EnoughShare = 0.5;

    private const int BeatsPerSample = 5;

    private static readonly TimeSpan Beat = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan LongestStep = 3 * Beat;
    private static readonly TimeSpan LookAhead = 100 * Beat;
    private static readonly Lazy<PacedClock> OfProcess = new(Start);

    private readonly TimeProvider _real;

    // The lock guards the other fields, and those of the timers.
    private readonly Lock _lock = new();
    private readonly HashSet<PacedTimer> _armed = [];
    private readonly HashSet<PacedTimer> _dueSoon = []; // a beat checks only these; they include all that are due by _horizon
    private TimeSpan _horizon;
    private TimeSpan _atBeat;
    private long _realAtBeat;
    private double _speed = 1;

    /// <summary>Makes a clock whose owner calls <see cref="RecordBeat"/>.</summary>
    public PacedClock(TimeProvider real) => (_real, _realAtBeat, _atBeat) = (real, real.GetTimestamp(), real.GetElapsedTime(0));

    /// <summary>The clock of this process. Its heartbeat starts with the first use.</summary>
    public static TimeProvider Shared => OfProcess.Value;

    /// <summary>For a time-out that knows only real time, such as that of HttpClient. It ends a hang, and outlasts a slow clock.</summary>
    public static TimeSpan RealPatience { get; } = TimeSpan.FromMinutes(5);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp()
    {
        lock (_lock)
            return TimeAt(_real.GetTimestamp()).Ticks;
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new PacedTimer(this, _real.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Fires the timers that are due, and allows the next step.</summary>
    /// <param name="share">The share of a processor that each thread with work gets now, from 0 to 1.</param>
    public void RecordBeat(double share)
    {
        lock (_lock)
        {
            var real = _real.GetTimestamp();
            (_atBeat, _realAtBeat, _speed) = (TimeAt(real), real, Math.Min(1, share / EnoughShare));
            if (_atBeat > _horizon)
                MoveHorizon();
            foreach (var timer in _dueSoon)
                timer.FireIfDue(_atBeat);
        }
    }

    private static PacedClock Start()
    {
        var clock = new PacedClock(System);
        new Thread(clock.RunHeartbeat) { Name = "paced clock", IsBackground = true }.UnsafeStart();
        return clock;
    }

    private void RunHeartbeat()
    {
        var processors = new ProcessorShare();
        while (true)
        {
            var share = processors.Measure();
            for (var beat = 0; beat < BeatsPerSample; beat++)
            {
                RecordBeat(share);
#pragma warning disable RS0030 // A timer would wake other threads, which would then count as having work.
                Thread.Sleep(Beat);
#pragma warning restore RS0030
            }
        }
    }

    private void MoveHorizon()
    {
        _horizon = _atBeat + LookAhead;
        _dueSoon.Clear();
        foreach (var timer in _armed)
            timer.ListIfDueSoon();
    }

    private void Remove(PacedTimer timer)
    {
        _armed.Remove(timer);
        _dueSoon.Remove(timer);
    }

    private TimeSpan TimeAt(long real)
    {
        var elapsed = _real.GetElapsedTime(_realAtBeat, real);
        return _atBeat + ((elapsed < LongestStep ? elapsed : LongestStep) * _speed);
    }

    /// <summary>The clock decides when this timer is due. A real timer runs the callback, so threads and disposal are as in production.</summary>
    private sealed class PacedTimer(PacedClock clock, ITimer runner) : ITimer
    {
        private TimeSpan _due;
        private TimeSpan _period;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            // The runtime has these bounds too, and a test must find code that oversteps them.
            ArgumentOutOfRangeException.ThrowIfLessThan((long)dueTime.TotalMilliseconds, Timeout.Infinite, nameof(dueTime));
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((long)dueTime.TotalMilliseconds, uint.MaxValue, nameof(dueTime));
            lock (clock._lock)
            {
                clock.Remove(this);
                var isAlive = runner.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
                if (!isAlive || dueTime == Timeout.InfiniteTimeSpan)
                    return isAlive;
                var now = clock.TimeAt(clock._real.GetTimestamp());
                (_due, _period) = (now + dueTime, period);
                clock._armed.Add(this);
                ListIfDueSoon();
                FireIfDue(now);
                return true;
            }
        }

        /// <summary>The caller holds the clock's lock.</summary>
        public void ListIfDueSoon()
        {
            if (_due <= clock._horizon)
                clock._dueSoon.Add(this);
        }

        /// <summary>The caller holds the clock's lock.</summary>
        public void FireIfDue(TimeSpan now)
        {
            if (now < _due)
                return;
            if (_period > TimeSpan.Zero)
                _due = _due + _period > now ? _due + _period : now + _period;
            else
                clock.Remove(this);
            runner.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        }

        public void Dispose()
        {
            runner.Dispose();
            Disarm();
        }

        public ValueTask DisposeAsync()
        {
            var disposing = runner.DisposeAsync();
            Disarm();
            return disposing;
        }

        private void Disarm()
        {
            lock (clock._lock)
                clock.Remove(this);
        }
    }
}

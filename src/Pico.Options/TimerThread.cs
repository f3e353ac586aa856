namespace Pico.Options;

/// <summary>
/// Runs the timers that an agent has at rest. A timer of the runtime wakes four threads, and some of them again and again. Here one thread wakes, runs
/// the callbacks itself, and takes along the timers that are nearly due. So a timer can fire a tenth of its time early, and a slow callback delays the others.
/// </summary>
/// <param name="name">The thread's name.</param>
public sealed class TimerThread(string name) : TimeProvider
{
    private static TimerThread? _forTunnels;
    private static TimerThread? _forFiles;

    private readonly object _gate = new(); // a monitor, on which the thread waits
    private readonly List<Entry> _armed = []; // under _gate, as the next two
    private bool _isStarted;
    private TimeSpan _wakesAt = TimeSpan.MinValue; // MinValue while the thread is awake

    private TimeSpan Now => GetElapsedTime(0);

    /// <summary>Gives this process its two threads, each from its first timer on. For an agent or a forwarder: a server has too many timers.</summary>
    public static void Enable() => (_forTunnels, _forFiles) = (new("timers"), new("file timers"));

    /// <summary>Where to make a timer whose callback never blocks.</summary>
    public static TimeProvider For(TimeProvider time) => time == System ? _forTunnels ?? time : time;

    /// <summary>Where to make a timer that reads files. A slow mount must not keep the agent from watching its tunnels.</summary>
    public static TimeProvider ForFiles(TimeProvider time) => time == System ? _forFiles ?? time : time;

    /// <summary>Makes a timer. Disposing of it does not wait for a callback that is running.</summary>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Entry(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private bool Change(Entry timer, TimeSpan dueTime, TimeSpan period, bool isLast)
    {
        lock (_gate)
        {
            if (timer.IsDisposed)
                return false;
            (timer.Period, timer.IsDisposed) = (period, isLast);
            _armed.Remove(timer);
            if (dueTime != Timeout.InfiniteTimeSpan)
                Arm(timer, dueTime);
            return true;
        }
    }

    /// <summary>The caller holds the gate.</summary>
    private void Arm(Entry timer, TimeSpan delay)
    {
        timer.Latest = Now + delay;
        timer.Earliest = timer.Latest - (delay / 10);
        _armed.Add(timer);
        if (timer.Latest < _wakesAt)
            Monitor.Pulse(_gate);
        if (!_isStarted)
            new Thread(Run) { Name = name, IsBackground = true }.UnsafeStart();
        _isStarted = true;
    }

    private void Run()
    {
        while (true)
            TakeNext().Fire();
    }

    private Entry TakeNext()
    {
        lock (_gate)
        {
            while (true)
            {
                var (now, next) = (Now, TimeSpan.MaxValue);
                foreach (var timer in _armed)
                {
                    if (timer.Earliest <= now)
                        return Take(timer);
                    next = timer.Latest < next ? timer.Latest : next;
                }

                _wakesAt = next;
                Monitor.Wait(_gate, (int)Math.Min(Math.Ceiling((next - now).TotalMilliseconds), int.MaxValue));
                _wakesAt = TimeSpan.MinValue;
            }
        }
    }

    /// <summary>The caller holds the gate.</summary>
    private Entry Take(Entry timer)
    {
        _armed.Remove(timer);
        if (timer.Period > TimeSpan.Zero)
            Arm(timer, timer.Period);
        return timer;
    }

    /// <summary>A timer. Its thread's gate guards its properties.</summary>
    private sealed class Entry(TimerThread thread, TimerCallback callback, object? state) : ITimer
    {
        public TimeSpan Earliest { get; set; }

        public TimeSpan Latest { get; set; }

        public TimeSpan Period { get; set; }

        public bool IsDisposed { get; set; }

        public void Fire() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period) => thread.Change(this, dueTime, period, isLast: false);

        public void Dispose() => thread.Change(this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, isLast: true);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}

namespace Pico.Core;

/// <summary>
/// Runs an idle agent's timers on one thread, because a runtime timer wakes four threads, some of them repeatedly.
/// This thread runs the callbacks itself, including those of timers that are nearly due.
/// So a timer can fire up to 10% early, and a slow callback delays the others.
/// </summary>
/// <param name="name">The thread's name.</param>
public sealed class TimerThread(string name) : TimeProvider
{
    private static TimerThread? _forTunnels;
    private static TimerThread? _forFiles;

    private readonly object _gate = new(); // a monitor, on which the thread waits
    private readonly List<Entry> _armed = []; // _gate guards this field and the next two
    private bool _isStarted;
    private TimeSpan _wakesAt = TimeSpan.MinValue; // MinValue while the thread is awake

    private TimeSpan Now => GetElapsedTime(0);

    /// <summary>
    /// Enables the process's two timer threads, which start on first use. Only agents and forwarders call this, since a server has too many timers.
    /// </summary>
    public static void Enable() => (_forTunnels, _forFiles) = (new("timers"), new("file timers"));

    /// <summary>Returns the provider for timers whose callbacks never block.</summary>
    public static TimeProvider For(TimeProvider time) => time == System ? _forTunnels ?? time : time;

    /// <summary>Returns the provider for timers that read files. They get a separate thread, so that a slow mount cannot delay the tunnels' timers.</summary>
    public static TimeProvider ForFiles(TimeProvider time) => time == System ? _forFiles ?? time : time;

    /// <summary>
    /// Sets a timer to fire once after <paramref name="dueTime"/>. On a timer thread, it waits up to <paramref name="slack"/> longer for another timer,
    /// so that both share one wake-up.
    /// </summary>
    public static void ChangeWithSlack(ITimer timer, TimeSpan dueTime, TimeSpan slack)
    {
        ArgumentNullException.ThrowIfNull(timer);
        if (timer is Entry entry)
            entry.ChangeWithSlack(dueTime, slack);
        else
            timer.Change(dueTime, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Makes a timer. Disposing of it does not wait for a callback that is running.</summary>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Entry(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private bool Change(Entry timer, TimeSpan dueTime, TimeSpan period, bool isLast, TimeSpan slack = default)
    {
        lock (_gate)
        {
            if (timer.IsDisposed)
                return false;
            (timer.Period, timer.IsDisposed) = (period, isLast);
            _armed.Remove(timer);
            if (dueTime != Timeout.InfiniteTimeSpan)
                Arm(timer, dueTime, slack);
            return true;
        }
    }

    /// <summary>The caller holds <c>_gate</c>.</summary>
    private void Arm(Entry timer, TimeSpan delay, TimeSpan slack = default)
    {
        var due = Now + delay;
        timer.Earliest = due - (delay / 10);
        timer.Latest = due + slack;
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

    /// <summary>The caller holds <c>_gate</c>.</summary>
    private Entry Take(Entry timer)
    {
        _armed.Remove(timer);
        if (timer.Period > TimeSpan.Zero)
            Arm(timer, timer.Period);
        return timer;
    }

    /// <summary>A timer. The owning <c>TimerThread</c>'s lock guards its properties.</summary>
    private sealed class Entry(TimerThread thread, TimerCallback callback, object? state) : ITimer
    {
        public TimeSpan Earliest { get; set; }

        public TimeSpan Latest { get; set; }

        public TimeSpan Period { get; set; }

        public bool IsDisposed { get; set; }

        public void Fire() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period) => thread.Change(this, dueTime, period, isLast: false);

        public void ChangeWithSlack(TimeSpan dueTime, TimeSpan slack) => thread.Change(this, dueTime, Timeout.InfiniteTimeSpan, isLast: false, slack);

        public void Dispose() => thread.Change(this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, isLast: true);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}

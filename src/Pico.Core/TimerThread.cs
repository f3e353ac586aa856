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

    private readonly Lock _gate = new();
    private readonly List<Entry> _armed = []; // _gate guards this field and the next two
    private Alarm? _alarm; // null until the thread starts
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
    /// Sets a timer to fire once, at the latest after <paramref name="dueTime"/>. On a timer thread, it joins any wake-up in the second half of that time.
    /// So timers with the same interval fall into step, and then share one wake-up.
    /// </summary>
    public static void ChangeInStep(ITimer timer, TimeSpan dueTime)
    {
        ArgumentNullException.ThrowIfNull(timer);
        if (timer is Entry entry)
            entry.ChangeInStep(dueTime);
        else
            timer.Change(dueTime, Timeout.InfiniteTimeSpan);
    }

    /// <summary>True if the timer was waiting on a timer thread, and now neither fires nor wakes that thread.</summary>
    public static bool TryCancel(ITimer? timer) => timer is Entry entry && entry.TryCancel();

    /// <summary>Makes a timer. Disposing of it does not wait for a callback that is running.</summary>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Entry(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private bool Change(Entry timer, TimeSpan dueTime, TimeSpan period, bool isLast, TimeSpan? lead = null)
    {
        lock (_gate)
        {
            if (timer.IsDisposed)
                return false;
            (timer.Period, timer.IsDisposed) = (period, isLast);
            _armed.Remove(timer);
            if (dueTime != Timeout.InfiniteTimeSpan)
                Arm(timer, dueTime, lead);
            return true;
        }
    }

    private bool TryCancel(Entry timer)
    {
        lock (_gate)
        {
            if (!_armed.Remove(timer))
                return false;
            if (_wakesAt != TimeSpan.MinValue && FindNext() > _wakesAt)
                WakeAt(FindNext());
            return true;
        }
    }

    /// <summary>The caller holds <c>_gate</c>.</summary>
    private void Arm(Entry timer, TimeSpan delay, TimeSpan? lead = null)
    {
        timer.Due = Now + delay;
        timer.Earliest = timer.Due - (lead ?? (delay / 10));
        _armed.Add(timer);
        if (timer.Due < _wakesAt)
            WakeAt(timer.Due);
        if (_alarm is not null)
            return;
        var alarm = Alarm.Create();
        new Thread(() => Run(alarm)) { Name = name, IsBackground = true }.UnsafeStart();
        _alarm = alarm;
    }

    /// <summary>The caller holds <c>_gate</c>.</summary>
    private TimeSpan FindNext()
    {
        var next = TimeSpan.MaxValue;
        foreach (var timer in _armed)
            next = timer.Due < next ? timer.Due : next;
        return next;
    }

    /// <summary>The caller holds <c>_gate</c>.</summary>
    private void WakeAt(TimeSpan time)
    {
        _wakesAt = time;
        _alarm!.Set(time - Now);
    }

    private void Run(Alarm alarm)
    {
        while (true)
        {
            if (TakeDue() is { } timer)
                timer.Fire();
            else
                alarm.Wait();
        }
    }

    /// <summary>Returns a timer that may fire. If there is none, it sets the alarm.</summary>
    private Entry? TakeDue()
    {
        lock (_gate)
        {
            var now = Now;
            _wakesAt = TimeSpan.MinValue;
            foreach (var timer in _armed)
            {
                if (timer.Earliest <= now)
                    return Take(timer);
            }

            WakeAt(FindNext());
            return null;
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

        public TimeSpan Due { get; set; }

        public TimeSpan Period { get; set; }

        public bool IsDisposed { get; set; }

        public void Fire() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period) => thread.Change(this, dueTime, period, isLast: false);

        public void ChangeInStep(TimeSpan dueTime) => thread.Change(this, dueTime, Timeout.InfiniteTimeSpan, isLast: false, lead: dueTime / 2);

        public bool TryCancel() => thread.TryCancel(this);

        public void Dispose() => thread.Change(this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, isLast: true);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}

using Microsoft.Extensions.Time.Testing;

namespace Pico.Tests;

/// <summary>
/// The clock of the tests. It stands still until a test advances it, and it knows which timers are armed.
/// A test waits until the product has armed its timer, and then advances once. So the clock never outruns a socket or a thread.
/// </summary>
internal sealed class TestClock : TimeProvider
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

#pragma warning disable RS0030 // the one place that may use the library's clock
    private readonly FakeTimeProvider _time;
    private readonly Lock _lock = new();
    private readonly Dictionary<KnownTimer, Setting> _armed = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>A clock that shows the first midnight of the year 2000.</summary>
    public TestClock() => _time = new FakeTimeProvider();

    /// <summary>A clock that shows <paramref name="start"/>.</summary>
    public TestClock(DateTimeOffset start) => _time = new FakeTimeProvider(start);

    /// <summary>What the clock showed when it was made.</summary>
    public DateTimeOffset Start => _time.Start;

    /// <summary>The time that is left for each armed timer, shortest first.</summary>
    public IReadOnlyList<TimeSpan> Timers
    {
        get
        {
            lock (_lock)
                return [.. _armed.Values.Where(timer => timer.IsReady).Select(Left).Order()];
        }
    }

    public override TimeZoneInfo LocalTimeZone => _time.LocalTimeZone;

    public override long TimestampFrequency => _time.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => _time.GetUtcNow();

    public override long GetTimestamp() => _time.GetTimestamp();

    /// <summary>Moves the clock, and fires the timers that become due, on this thread.</summary>
    public void Advance(TimeSpan delta) => _time.Advance(delta);

    /// <summary>As <see cref="Advance"/>, but each timer fires on time. After a jump, a tunnel believes that its process has stood still.</summary>
    public void Pass(TimeSpan delta)
    {
        var end = GetUtcNow() + delta;
        while (Timers.FirstOrDefault(left => left > TimeSpan.Zero) is { Ticks: > 0 } next && GetUtcNow() + next < end)
            Advance(next);
        Advance(end - GetUtcNow());
    }

    /// <summary>Sets the date, as an operator does. No timer fires, and each has as much time left as before.</summary>
    public void AdjustTime(DateTimeOffset value)
    {
        var shift = value - GetUtcNow();
        _time.AdjustTime(value);
        lock (_lock)
        {
            foreach (var timer in _armed.Values)
                timer.FiresAt += shift;
        }
    }
#pragma warning restore RS0030

    /// <summary>Completes once <paramref name="count"/> timers are armed that were set to <paramref name="due"/>, or have that much time left.</summary>
    /// <exception cref="TimeoutException">That did not happen within 30 s of the paced clock. The message names the timers that are armed.</exception>
    public Task WhenTimerAsync(TimeSpan due, int count = 1) =>
        WhenAsync(timers => timers.Count(timer => timer.Delay == due || Left(timer) == due) >= count, $"{count} timer(s) of {due}");

    /// <summary>For a delay with jitter: completes once a timer is armed whose time left is within the bounds, and returns the shortest such time.</summary>
    /// <exception cref="TimeoutException">That did not happen within 30 s of the paced clock. The message names the timers that are armed.</exception>
    public async Task<TimeSpan> WhenTimerAsync(TimeSpan atLeast, TimeSpan atMost)
    {
        TimeSpan? found = null;
        await WhenAsync(
            timers => (found = timers.Select(Left).Where(left => left >= atLeast && left <= atMost).Min(left => (TimeSpan?)left)) is not null,
            $"a timer between {atLeast} and {atMost}");
        return found.GetValueOrDefault();
    }

    /// <summary>Waits for a timer of <paramref name="due"/>, and advances by that much.</summary>
    public async Task ElapseAsync(TimeSpan due)
    {
        await WhenTimerAsync(due);
        Advance(due);
    }

    /// <summary>Waits for a timer within the bounds, and advances until it fires.</summary>
    public async Task ElapseAsync(TimeSpan atLeast, TimeSpan atMost) => Advance(await WhenTimerAsync(atLeast, atMost));

    /// <summary>Lets this clock follow the <see cref="PacedClock"/> until <paramref name="end"/> has completed, for a wait that has several timers.</summary>
    /// <param name="end">What the test waits for.</param>
    /// <param name="speed">How many times as fast this clock runs.</param>
    public async Task RunUntilAsync(Task end, int speed = 1)
    {
        var step = TimeSpan.FromMilliseconds(10);
        using var deadline = Deadline.After(Patience, PacedClock.Shared);
        using var steps = new PeriodicTimer(step, PacedClock.Shared);
        while (await steps.WaitForNextTickAsync(deadline.Token) && !end.IsCompleted)
            Advance(step * speed);
        await end;
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new KnownTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private TimeSpan Left(Setting timer) => timer.FiresAt - GetUtcNow();

    private async Task WhenAsync(Func<IEnumerable<Setting>, bool> condition, string expected)
    {
        using var deadline = new CancellationTokenSource(Patience, PacedClock.Shared);
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                if (condition(_armed.Values.Where(timer => timer.IsReady)))
                    return;
                changed = _changed.Task;
            }

            await changed.WaitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (deadline.IsCancellationRequested)
                throw new TimeoutException($"The test waited for {expected}. The armed timers fire in: [{string.Join(", ", Timers)}].");
        }
    }

    private void Update(Action change)
    {
        lock (_lock)
        {
            change();
            _changed.SetResult();
            _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private sealed class Setting(TimeSpan delay, TimeSpan period, DateTimeOffset now)
    {
        public TimeSpan Delay { get; set; } = delay;

        public TimeSpan Period { get; } = period;

        public DateTimeOffset FiresAt { get; set; } = now + delay;

        /// <summary>False until the library's clock has the timer too. An earlier advance would not fire it.</summary>
        public bool IsReady { get; set; }
    }

    private sealed class KnownTimer : ITimer
    {
        private readonly TestClock _clock;
        private readonly ITimer _timer;

        public KnownTimer(TestClock clock, TimerCallback callback, object? state)
        {
            _clock = clock;
            TimeProvider time = clock._time;
            _timer = time.CreateTimer(
                _ =>
                {
                    clock.Update(RecordFiring);
                    callback(state);
                },
                null,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            var setting = new Setting(dueTime, period, _clock.GetUtcNow());
            lock (_clock._lock)
                _clock._armed[this] = setting;

            var changed = _timer.Change(dueTime, period);
            _clock.Update(() =>
            {
                setting.IsReady = true;
                var isOff = !changed || dueTime == Timeout.InfiniteTimeSpan;
                if (isOff && _clock._armed.GetValueOrDefault(this) == setting)
                    _clock._armed.Remove(this);
            });
            return changed;
        }

        public void Dispose()
        {
            _timer.Dispose();
            _clock.Update(() => _clock._armed.Remove(this));
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void RecordFiring()
        {
            if (_clock._armed.GetValueOrDefault(this) is { } setting && setting.Period > TimeSpan.Zero)
                (setting.Delay, setting.FiresAt) = (setting.Period, setting.FiresAt + setting.Period);
            else
                _clock._armed.Remove(this);
        }
    }
}

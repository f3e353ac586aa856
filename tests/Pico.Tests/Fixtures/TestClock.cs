using Microsoft.Extensions.Time.Testing;

namespace Pico.Tests.Fixtures;

/// <summary>
/// The clock of the tests. It stands still until a test advances it, and it knows which timers are armed.
/// A test waits until the product has armed its timer, and then advances once. So the clock never outruns a socket or a thread.
/// It names the timer by its <see cref="TimerOwner"/>, because unrelated timers can have the same length.
/// </summary>
internal sealed class TestClock : TimeProvider
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

#pragma warning disable RS0030 // the one place that may use the library's clock
    private readonly FakeTimeProvider _time;
    private readonly Lock _lock = new();
    private readonly Dictionary<KnownTimer, Setting> _armed = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _lastNumber;

    /// <summary>A clock that shows the first midnight of the year 2000.</summary>
    public TestClock() => _time = new FakeTimeProvider();

    /// <summary>A clock that shows <paramref name="start"/>.</summary>
    public TestClock(DateTimeOffset start) => _time = new FakeTimeProvider(start);

    /// <summary>What the clock showed when it was made.</summary>
    public DateTimeOffset Start => _time.Start;

    /// <summary>The owner of each armed timer.</summary>
    public IReadOnlyList<TimerOwner> Timers => [.. Armed().Select(timer => timer.Owner)];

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
        while (Armed().Select(Left).Order().FirstOrDefault(left => left > TimeSpan.Zero) is { Ticks: > 0 } next && GetUtcNow() + next < end)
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

    /// <summary>The time that is left for each armed timer of <paramref name="owner"/>, shortest first.</summary>
    public IReadOnlyList<TimeSpan> TimeLeftOf(TimerOwner owner) => [.. Armed().Where(timer => owner.Includes(timer.Owner)).Select(Left).Order()];

    /// <summary>Waits until <paramref name="owner"/> has <paramref name="count"/> armed timers, and gives the time left for the newest.</summary>
    /// <exception cref="TimeoutException">That did not happen within 30 s of the paced clock. The message names the timers that are armed.</exception>
    public Task<TimeSpan> WhenTimerAsync(TimerOwner owner, int count = 1) => WhenAsync(owner, count, afterNumber: 0);

    /// <summary>As <see cref="WhenTimerAsync"/>, but ignores the timers that are armed already. Call it before the step that replaces a timer.</summary>
    public Task<TimeSpan> WhenNextTimerAsync(TimerOwner owner) => WhenAsync(owner, count: 1, Interlocked.Read(ref _lastNumber));

    /// <summary>Waits for a timer of <paramref name="owner"/>, advances until it fires, and gives the time that has passed.</summary>
    public async Task<TimeSpan> ElapseAsync(TimerOwner owner)
    {
        var left = await WhenTimerAsync(owner);
        Advance(left);
        return left;
    }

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

    private Setting[] Armed()
    {
        lock (_lock)
            return [.. _armed.Where(timer => timer.Value.IsReady && !timer.Key.IsObsolete).Select(timer => timer.Value)];
    }

    private async Task<TimeSpan> WhenAsync(TimerOwner owner, int count, long afterNumber)
    {
        using var deadline = new CancellationTokenSource(Patience, PacedClock.Shared);
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                var found = Array.FindAll(Armed(), timer => timer.Number > afterNumber && owner.Includes(timer.Owner));
                if (found.Length >= count)
                    return Left(found.MaxBy(timer => timer.Number)!);
                changed = _changed.Task;
            }

            await changed.WaitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (deadline.IsCancellationRequested)
                throw new TimeoutException($"The test waited for {count} timer(s) of {owner}. These have armed timers: [{string.Join(", ", Timers)}].");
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

    private sealed class Setting(TimerOwner owner, long number, TimeSpan delay, TimeSpan period, DateTimeOffset now)
    {
        public TimerOwner Owner { get; } = owner;

        /// <summary>A timer that was armed later has a higher number.</summary>
        public long Number { get; } = number;

        public TimeSpan Period { get; } = period;

        public DateTimeOffset FiresAt { get; set; } = now + delay;

        /// <summary>False until the library's clock has the timer too. An earlier advance would not fire it.</summary>
        public bool IsReady { get; set; }
    }

    private sealed class KnownTimer : ITimer
    {
        private readonly TestClock _clock;
        private readonly ITimer _timer;
        private readonly TimerOwner _owner;
        private readonly Task? _wait;

        public KnownTimer(TestClock clock, TimerCallback callback, object? state)
        {
            (_clock, _owner, _wait) = (clock, TimerOwner.Find(callback), state as Task);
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

        /// <summary>True if the timer limits a wait that has ended. The runtime disposes of it only after the continuations have run.</summary>
        public bool IsObsolete => _wait is { IsCompleted: true };

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            var setting = new Setting(_owner, Interlocked.Increment(ref _clock._lastNumber), dueTime, period, _clock.GetUtcNow());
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
                setting.FiresAt += setting.Period;
            else
                _clock._armed.Remove(this);
        }
    }
}

using System.Runtime.CompilerServices;

namespace Pico.Core;

/// <summary>
/// Waits for a wall-clock time. A timer counts elapsed time, so it fires late after the clock is set forward or the machine sleeps.
/// So while there are waiters, a shared timer also checks the clock each second.
/// </summary>
public static class WallClock
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestTimer = TimeSpan.FromDays(1);
    private static readonly ConditionalWeakTable<TimeProvider, Waiters> OfClocks = [];

    /// <summary>Completes when the clock shows <paramref name="date"/>, or within a second after it has jumped past that.</summary>
    public static async Task WaitUntilAsync(DateTimeOffset date, TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(time);
        var waiters = OfClocks.GetValue(time, static time => new Waiters(time));
        for (var left = date - time.GetUtcNow(); left > TimeSpan.Zero; left = date - time.GetUtcNow())
        {
            var delay = left < LongestTimer ? TimerWait.For(left) : LongestTimer;
            var waiter = waiters.Add(date);
            await waiter.Passed.Task.WaitAsync(delay, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            waiters.Remove(waiter);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private sealed record Waiter(DateTimeOffset Date, long Number)
    {
        public TaskCompletionSource Passed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private sealed class Waiters(TimeProvider time)
    {
        private readonly Lock _lock = new();
        private readonly SortedSet<Waiter> _byDate = new(Comparer<Waiter>.Create(static (a, b) => (a.Date, a.Number).CompareTo((b.Date, b.Number))));
        private ITimer? _timer; // under _lock; null while nobody waits
        private long _added; // under _lock

        public Waiter Add(DateTimeOffset date)
        {
            lock (_lock)
            {
                var waiter = new Waiter(date, _added++);
                _byDate.Add(waiter);
                _timer ??= time.CreateTimer(_ => Poll(), null, LookInterval, LookInterval);
                return waiter;
            }
        }

        public void Remove(Waiter waiter)
        {
            lock (_lock)
            {
                if (!_byDate.Remove(waiter) || _byDate.Count > 0)
                    return;
                _timer!.Dispose();
                _timer = null;
            }
        }

        private void Poll()
        {
            var now = time.GetUtcNow();
            lock (_lock)
            {
                foreach (var waiter in _byDate.TakeWhile(waiter => waiter.Date <= now))
                    waiter.Passed.TrySetResult();
            }
        }
    }
}

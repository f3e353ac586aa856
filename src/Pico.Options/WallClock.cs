using System.Runtime.CompilerServices;

namespace Pico.Options;

/// <summary>
/// Waits for a date. A timer counts elapsed time, so it is late after the clock was set or the machine slept. While anybody waits,
/// one more timer for all of them compares both clocks each second.
/// </summary>
public static class WallClock
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LeastJump = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LongestTimer = TimeSpan.FromDays(1);
    private static readonly ConditionalWeakTable<TimeProvider, JumpWatch> Watches = [];

    /// <summary>Completes when the clock shows <paramref name="date"/>, or within 2 s after it has jumped past that.</summary>
    public static async Task WaitUntilAsync(DateTimeOffset date, TimeProvider time, CancellationToken cancellationToken)
    {
        var watch = Watches.GetValue(time, static time => new JumpWatch(time));
        watch.Enter();
        try
        {
            while (true)
            {
                using var either = CancellationTokenSource.CreateLinkedTokenSource(watch.NextJump, cancellationToken);
                var left = date - time.GetUtcNow();
                if (left <= TimeSpan.Zero)
                    return;
                var delay = left < LongestTimer ? TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds)) : LongestTimer;
                await Task.Delay(delay, time, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            watch.Exit();
        }
    }

    [System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and the last waiter ends the timer.")]
    private sealed class JumpWatch(TimeProvider time)
    {
        private readonly Lock _lock = new();
        private volatile CancellationTokenSource _jumped = new();
        private ITimer? _timer; // under _lock, like the rest
        private int _waiters;
        private (DateTimeOffset Date, long Timestamp) _agreed;

        public CancellationToken NextJump => _jumped.Token;

        public void Enter()
        {
            lock (_lock)
            {
                if (_waiters++ > 0)
                    return;
                _agreed = (time.GetUtcNow(), time.GetTimestamp());
                _timer = time.CreateTimer(_ => Look(), null, LookInterval, LookInterval);
            }
        }

        public void Exit()
        {
            lock (_lock)
            {
                if (--_waiters == 0)
                    _timer!.Dispose();
            }
        }

        private void Look()
        {
            CancellationTokenSource jumped;
            lock (_lock)
            {
                var now = (Date: time.GetUtcNow(), Timestamp: time.GetTimestamp());
                if ((now.Date - _agreed.Date - time.GetElapsedTime(_agreed.Timestamp, now.Timestamp)).Duration() < LeastJump)
                    return;
                (_agreed, jumped, _jumped) = (now, _jumped, new());
            }

            jumped.Cancel();
        }
    }
}

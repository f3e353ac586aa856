using Pico.Core;

namespace Pico.Agent.Sockets;

/// <summary>Delays the streams of one direction as scheduled by a <see cref="FairPace{T}"/>. The timer exists only while a stream waits. Thread-safe.</summary>
/// <param name="bitsPerSecond">The rate for all streams together.</param>
/// <param name="time">The clock.</param>
internal sealed class Pacer(long bitsPerSecond, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly FairPace<Flow> _pace = new(bitsPerSecond); // guarded by _lock, as are the timer and the flows' state
    private readonly long _began = time.GetTimestamp();
    private ITimer? _timer;

    private TimeSpan Now => time.GetElapsedTime(_began);

    /// <summary>Adds a stream.</summary>
    public Flow Join() => new(this);

    private Task WaitAsync(Flow flow, int bytes)
    {
        lock (_lock)
        {
            if (flow.HasLeft || _pace.TryPass(flow, bytes, Now))
                return Task.CompletedTask;
            _timer ??= time.CreateTimer(static state => ((Pacer)state!).Release(), this, UntilDue(), Timeout.InfiniteTimeSpan);
            return (flow.Turn = new()).Task;
        }
    }

    private void Leave(Flow flow)
    {
        TaskCompletionSource? turn;
        lock (_lock)
        {
            (turn, flow.Turn, flow.HasLeft) = (flow.Turn, null, true);
            if (turn is not null)
                _pace.Remove(flow);
        }

        turn?.SetResult();
    }

    // Continuations run inline here, outside the lock. So a stream queues its next piece before the next flow is chosen.
    private void Release()
    {
        while (TakeTurn() is { } turn)
            turn.SetResult();
    }

    private TaskCompletionSource? TakeTurn()
    {
        lock (_lock)
        {
            if (_pace.TryRelease(Now, out var flow))
            {
                (var turn, flow.Turn) = (flow.Turn, null);
                return turn;
            }

            if (_pace.Due is null)
            {
                _timer!.Dispose();
                _timer = null;
            }

            _timer?.Change(UntilDue(), Timeout.InfiniteTimeSpan);
            return null;
        }
    }

    private TimeSpan UntilDue() => TimerWait.For(_pace.Due!.Value - Now);

    /// <summary>One direction of one stream.</summary>
    /// <param name="pacer">The owning pacer.</param>
    public sealed class Flow(Pacer pacer) : PacedFlow
    {
        /// <summary>The maximum byte count for one <c>WaitAsync</c>.</summary>
        public int Piece => pacer._pace.Piece;

        /// <summary>The pending wait, if any.</summary>
        internal TaskCompletionSource? Turn { get; set; }

        internal bool HasLeft { get; set; }

        /// <summary>Completes when <paramref name="bytes"/> may pass. One wait at a time.</summary>
        public Task WaitAsync(int bytes) => pacer.WaitAsync(this, bytes);

        /// <summary>Called when the stream breaks. The pending wait and all later waits complete at once.</summary>
        public void Leave() => pacer.Leave(this);
    }
}

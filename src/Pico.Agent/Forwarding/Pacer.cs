using Pico.Options;

namespace Pico.Agent.Forwarding;

/// <summary>Makes the streams of one direction wait as a <see cref="FairPace{T}"/> says. It has a timer only while somebody waits. Any thread.</summary>
/// <param name="bitsPerSecond">The rate for all streams together.</param>
/// <param name="time">The clock.</param>
internal sealed class Pacer(long bitsPerSecond, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly FairPace<Flow> _pace = new(bitsPerSecond); // under _lock, as the timer and the flows' state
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

    // Each stream goes on here, outside the lock. So it is back in the queue with its next piece before the next one is chosen.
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
    /// <param name="pacer">Where it waits.</param>
    public sealed class Flow(Pacer pacer) : PacedFlow
    {
        /// <summary>The most that one wait may be for.</summary>
        public int Piece => pacer._pace.Piece;

        /// <summary>Its present wait.</summary>
        internal TaskCompletionSource? Turn { get; set; }

        /// <summary>True after <see cref="Leave"/>.</summary>
        internal bool HasLeft { get; set; }

        /// <summary>Completes when <paramref name="bytes"/> may pass. One wait at a time.</summary>
        public Task WaitAsync(int bytes) => pacer.WaitAsync(this, bytes);

        /// <summary>The stream is broken: its wait ends now, and it never waits again.</summary>
        public void Leave() => pacer.Leave(this);
    }
}

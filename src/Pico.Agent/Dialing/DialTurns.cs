using Pico.Core;

namespace Pico.Agent.Dialing;

/// <summary>
/// Makes callers whose attempts would all fail alike take turns, paced by <see cref="DialPace"/>. The first success releases all waiters.
/// Attempts may overlap, so a hanging attempt delays the waiting callers for only one pause. Thread-safe.
/// </summary>
internal sealed class DialTurns(DialRule rule, Func<double> random, TimeProvider time)
{
    private readonly Lock _lock = new(); // guards the pace
    private readonly DialPace _pace = new(rule, random);
    private readonly ChangeSignal _restarted = new();
    private readonly long _epoch = time.GetTimestamp();

    private TimeSpan Now => time.GetElapsedTime(_epoch);

    /// <inheritdoc cref="DialPace.Restart"/>
    public void Restart()
    {
        lock (_lock)
            _pace.Restart();
        _restarted.Raise();
    }

    /// <inheritdoc cref="DialPace.RecordDial"/>
    public void RecordDial()
    {
        lock (_lock)
            _pace.RecordDial(Now);
    }

    /// <inheritdoc cref="DialPace.RecordFailure"/>
    public void RecordFailure()
    {
        lock (_lock)
            _pace.RecordFailure(Now);
    }

    /// <summary>Returns the pause until the shared back-off lets the caller make its next attempt.</summary>
    /// <param name="isHurried">Returns whether streams or clients wait for the attempt.</param>
    public DialPause Plan(Func<bool> isHurried)
    {
        lock (_lock)
            return new(_pace.Pause(Now, isHurried()), token => WaitAsync(isHurried, token));
    }

    /// <summary>Waits until the shared back-off lets this caller dial, or the back-off is reset.</summary>
    private async Task WaitAsync(Func<bool> isHurried, CancellationToken cancellationToken)
    {
        // Take the signal before reading the state, so that no reset is missed.
        for (var restarted = _restarted.Next; TakeTurn(isHurried()) is { Ticks: > 0 } pause; restarted = _restarted.Next)
        {
            var wait = TimerWait.For(pause);
            await restarted.WaitAsync(wait, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            if (restarted.IsCompleted)
                return;
        }
    }

    /// <summary>Claims the next dial and returns zero if the back-off has elapsed. Otherwise returns the time left.</summary>
    private TimeSpan TakeTurn(bool isHurried)
    {
        lock (_lock)
        {
            var pause = _pace.Pause(Now, isHurried);
            if (pause == TimeSpan.Zero)
                _pace.RecordDial(Now);
            return pause;
        }
    }
}

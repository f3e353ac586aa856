namespace Pico.Agent.Dialing;

/// <summary>
/// Tracks the back-off after consecutive dials that reached no node. All tunnels share it, since a dial that fails for one would fail for all.
/// The pause counts from the start of the last dial. Callers pass in the time.
/// </summary>
/// <param name="rule">Computes the pause.</param>
/// <param name="random">Returns numbers from 0 to 1.</param>
internal sealed class DialPace(DialRule rule, Func<double> random)
{
    private int _failures;
    private TimeSpan _failingSince;
    private TimeSpan _lastDial;
    private double _chance;

    /// <summary>True from a dial that has reached no node until <see cref="Restart"/>.</summary>
    public bool IsFailing => _failures > 0;

    /// <summary>Resets the back-off. Called when a node answers or another tunnel is lost, since earlier failures are then outdated.</summary>
    public void Restart() => _failures = 0;

    /// <summary>Records the start of a dial.</summary>
    public void RecordDial(TimeSpan now) => (_lastDial, _chance) = (now, random());

    /// <summary>Records a dial that reached no node.</summary>
    public void RecordFailure(TimeSpan now)
    {
        if (_failures++ == 0)
            _failingSince = now;
    }

    /// <summary>How long a tunnel still has to wait; zero if it may dial now.</summary>
    public TimeSpan Pause(TimeSpan now, bool isHurried)
    {
        if (!IsFailing)
            return TimeSpan.Zero;
        // The outage is measured up to the last dial, not up to now. Otherwise the pause would grow while a caller waits.
        var left = _lastDial + rule.Pause(Setback.NoNode, _failures, _lastDial - _failingSince, isHurried, _chance) - now;
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }
}

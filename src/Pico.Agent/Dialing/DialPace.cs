namespace Pico.Agent.Dialing;

/// <summary>
/// The dials in a row that have reached no node. All tunnels share this, since a dial that fails for one would fail for all. Pure: told the time.
/// The pause counts from the start of the last dial.
/// </summary>
/// <param name="rule">Says how long the pause is.</param>
/// <param name="random">Gives numbers from 0 to 1.</param>
internal sealed class DialPace(DialRule rule, Func<double> random)
{
    private int _failures;
    private TimeSpan _failingSince;
    private TimeSpan _lastDial;
    private double _chance;

    /// <summary>True from a dial that has reached no node until <see cref="Restart"/>.</summary>
    public bool IsFailing => _failures > 0;

    /// <summary>What is known of the way is out of date: a node has answered, or another tunnel has just been lost.</summary>
    public void Restart() => _failures = 0;

    /// <summary>A dial begins.</summary>
    public void RecordDial(TimeSpan now) => (_lastDial, _chance) = (now, random());

    /// <summary>A dial has reached no node.</summary>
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
        // Not by the present time, or a pause would grow while somebody waits for its end.
        var left = _lastDial + rule.Pause(Setback.NoNode, _failures, _lastDial - _failingSince, isHurried, _chance) - now;
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }
}

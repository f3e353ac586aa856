namespace Pico.Agent.Tunnels;

/// <summary>
/// When an agent that reaches no node dials next. All of its tunnels share this, since a dial that fails for one would fail for all. Pure: told the time.
/// <code>
///                                  first bound    in the first 10 s    later
///   a tunnel with something to save    0.1 s            0.5 s            2 s
///   any other, or none               the least           2 s         the greatest
/// </code>
/// The bound doubles with each failure, and the pause is a random time from half of it to all of it. It counts from the start of the last dial.
/// </summary>
/// <param name="minDelay">The configured least bound.</param>
/// <param name="maxDelay">The configured bound on all pauses.</param>
/// <param name="random">Gives numbers from 0 to 1.</param>
internal sealed class DialPace(TimeSpan minDelay, TimeSpan maxDelay, Func<double> random)
{
    /// <summary>Most outages are a restart. A fleet shall be back soon after one, also where nothing is lost.</summary>
    private static readonly TimeSpan EarlyPause = TimeSpan.FromSeconds(2);

    private int _failures;
    private TimeSpan _failingSince;
    private TimeSpan _lastDial;
    private double _share;

    /// <summary>True from a dial that has reached no node until <see cref="Restart"/>.</summary>
    public bool IsFailing => _failures > 0;

    /// <summary>What is known of the way is out of date: a node has answered, or another tunnel has just been lost.</summary>
    public void Restart() => _failures = 0;

    /// <summary>A dial begins.</summary>
    public void RecordDial(TimeSpan now) => (_lastDial, _share) = (now, (1 + random()) / 2);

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
        var elapsed = _lastDial - _failingSince;
        var (first, longest) = isHurried
            ? (ResumeTries.FirstPause, ResumeTries.LongestHurriedPause(elapsed))
            : (minDelay, elapsed >= ResumeTries.HastyFor ? maxDelay : minDelay > EarlyPause ? minDelay : EarlyPause);
        var bound = Math.Min(first.Ticks * Math.Pow(2, Math.Min(_failures - 1, 30)), Math.Min(longest.Ticks, maxDelay.Ticks));
        var left = _lastDial + TimeSpan.FromTicks((long)(bound * _share)) - now;
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }
}

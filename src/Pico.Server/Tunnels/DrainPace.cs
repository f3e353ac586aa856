namespace Pico.Server.Tunnels;

/// <summary>
/// How fast a draining node sends its agents away. Each costs another node a TLS handshake, and hundreds at once would delay that node's clients.
/// It has no clock, lock or log.
/// </summary>
internal static class DrainPace
{
    /// <summary>So many tunnels are told at the start.</summary>
    public const int AtOnce = 48;

    /// <summary>How often further tunnels are told.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>The slowest pace, so that a long grace period does not prolong the drain.</summary>
    private const int MinPerSecond = 20;

    /// <summary>How many tunnels must have been told by now. All are told within half of <paramref name="available"/>.</summary>
    /// <param name="tunnels">How many there were at the start.</param>
    /// <param name="elapsed">The time since the start.</param>
    /// <param name="available">The time from the start to the end of the grace period.</param>
    public static int CountDue(int tunnels, TimeSpan elapsed, TimeSpan available)
    {
        var lastTurn = (available / 2) - Interval;
        if (elapsed >= lastTurn)
            return tunnels;
        var perSecond = Math.Max(MinPerSecond, (tunnels - AtOnce) / lastTurn.TotalSeconds);
        return Math.Min(tunnels, AtOnce + (int)(perSecond * elapsed.TotalSeconds));
    }
}

namespace Pico.Core;

/// <summary>
/// Rounds timer delays up. A timer truncates to whole milliseconds, so it would fire early, and a loop that waits for the remainder would spin.
/// </summary>
public static class TimerWait
{
    /// <summary>Rounds <paramref name="left"/> up to whole milliseconds, and to at least 1 ms.</summary>
    public static TimeSpan For(TimeSpan left) => TimeSpan.FromMilliseconds(Math.Max(1, Math.Ceiling(left.TotalMilliseconds)));
}

namespace Pico.Options;

/// <summary>A timer drops parts of a millisecond. So it would fire too early, and a loop that waits for the rest would spin.</summary>
public static class TimerWait
{
    /// <summary>What to give a timer for the time that is <paramref name="left"/>: whole milliseconds, rounded up, and at least one.</summary>
    public static TimeSpan For(TimeSpan left) => TimeSpan.FromMilliseconds(Math.Max(1, Math.Ceiling(left.TotalMilliseconds)));
}

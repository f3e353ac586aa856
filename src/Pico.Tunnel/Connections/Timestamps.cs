namespace Pico.Tunnel.Connections;

/// <summary>For the pure rules, which count in the ticks of <see cref="TimeProvider.GetTimestamp"/>.</summary>
internal static class Timestamps
{
    /// <summary>The ticks of <paramref name="time"/> in <paramref name="span"/>.</summary>
    public static long TicksOf(this TimeProvider time, TimeSpan span) => (long)(span.TotalSeconds * time.TimestampFrequency);
}

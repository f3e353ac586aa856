namespace Pico.Tunnel.Connections;

/// <summary>Converts durations to the ticks of <see cref="TimeProvider.GetTimestamp"/>.</summary>
internal static class Timestamps
{
    public static long TicksOf(this TimeProvider time, TimeSpan span) => (long)(span.TotalSeconds * time.TimestampFrequency);
}

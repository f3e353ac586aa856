namespace Pico.Tunnel.Connections;

/// <summary>Lets the timers of all tunnels fire at the same moments. Each timer alone would wake two threads, which costs more than its work.</summary>
internal static class SharedTicks
{
    /// <summary>The time between two such moments.</summary>
    public static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);

    /// <summary>The time until the first of them that is at least <paramref name="delay"/> away.</summary>
    public static TimeSpan After(TimeSpan delay, TimeProvider time) => After(delay, Step, time);

    /// <summary>The same for moments that are <paramref name="step"/> apart. It must divide a second.</summary>
    public static TimeSpan After(TimeSpan delay, TimeSpan step, TimeProvider time)
    {
        var withinSecond = time.GetElapsedTime(0, time.GetTimestamp() % time.TimestampFrequency);
        var past = (withinSecond + delay).Ticks % step.Ticks;
        return past == 0 ? delay : delay + step - TimeSpan.FromTicks(past);
    }
}

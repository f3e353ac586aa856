using System.Diagnostics.Metrics;

namespace Pico.Core;

/// <summary>The runtime's own meter: collections, allocated bytes, thread pool. It is one for the whole process.</summary>
public static class RuntimeMeter
{
    /// <summary>The meter's name.</summary>
    public const string Name = "System.Runtime";

    // Gauges whose names Prometheus takes for parts of histograms, and promtool for mistakes.
    private static readonly string[] Unscraped =
        ["dotnet.assembly.count", "dotnet.process.cpu.count", "dotnet.thread_pool.thread.count", "dotnet.timer.count"];

    /// <summary>True if <paramref name="instrument"/> is one of this meter's that <c>/metrics</c> shows.</summary>
    public static bool Exports(Instrument instrument)
    {
        ArgumentNullException.ThrowIfNull(instrument);
        return instrument.Meter.Name == Name && !Unscraped.Contains(instrument.Name);
    }
}

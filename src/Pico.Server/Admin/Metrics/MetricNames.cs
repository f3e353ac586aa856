using System.Diagnostics.Metrics;

namespace Pico.Server.Admin.Metrics;

/// <summary>What Prometheus calls an instrument. These are the rules of OpenTelemetry's exporter.</summary>
public static class MetricNames
{
    /// <summary>Returns the Prometheus name. Dots become underscores, the unit is appended, and counters end in <c>_total</c>.</summary>
    public static string NameOf(Instrument instrument) => TypeOf(instrument) == "counter" ? FamilyOf(instrument) + "_total" : FamilyOf(instrument);

    /// <summary>Its type: counter, gauge or histogram.</summary>
    public static string TypeOf(Instrument instrument)
    {
        ArgumentNullException.ThrowIfNull(instrument);
        var kind = instrument.GetType().Name;
        return kind.Contains("Histogram", StringComparison.Ordinal) ? "histogram" : kind.Contains("Gauge", StringComparison.Ordinal) ? "gauge" : "counter";
    }

    /// <summary>Its name without <c>_total</c>.</summary>
    internal static string FamilyOf(Instrument instrument)
    {
        var name = instrument.Name.Replace('.', '_');
        return UnitOf(instrument) is { } unit && !name.EndsWith($"_{unit}", StringComparison.Ordinal) ? $"{name}_{unit}" : name;
    }

    /// <summary>Its unit; null if it counts things.</summary>
    internal static string? UnitOf(Instrument instrument) => instrument.Unit switch
    {
        "s" => "seconds",
        "By" => "bytes",
        _ => null,
    };
}

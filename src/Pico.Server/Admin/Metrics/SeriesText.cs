using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using Pico.Core;
using Pico.Server.Node;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Server.Admin.Metrics;

/// <summary>Formats series as OpenTelemetry's exporter does. <c>Format</c> returns whole lines without trailing newlines.</summary>
/// <param name="isOpenMetrics">True for OpenMetrics, and false for Prometheus's text format.</param>
/// <param name="startedAt">When the node began to count.</param>
/// <param name="sites">Adds the site to an endpoint's labels.</param>
internal sealed class SeriesText(bool isOpenMetrics, DateTimeOffset startedAt, SiteLabels? sites = null)
{
    private const string Scope = $"otel_scope_name=\"{ServerMeter.Name}\"";

    private readonly string _created = Seconds(startedAt);

    /// <summary>Formats a label that follows another.</summary>
    public static string NextLabel(string name, string value) => $",{name}=\"{Escape(value)}\"";

    /// <summary>Formats the label list between a series' braces.</summary>
    public string Labels(params ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        var sorted = tags.ToArray();
        Array.Sort(sorted, static (one, other) => string.CompareOrdinal(one.Key, other.Key));
        var text = new StringBuilder(Scope, capacity: 160);
        foreach (var (name, value) in sorted)
            text.Append(',').Append(name).Append("=\"").Append(Escape(value?.ToString() ?? "")).Append('"');
        return text.Append(sites?.Find(tags)).ToString();
    }

    /// <summary>Formats a counter or gauge. Each value is keyed by its formatted <see cref="Labels"/>.</summary>
    public IEnumerable<string> Format(Instrument instrument, IEnumerable<KeyValuePair<string, double>> series)
    {
        var (name, family) = (MetricNames.NameOf(instrument), MetricNames.FamilyOf(instrument));
        var hasStart = isOpenMetrics && MetricNames.TypeOf(instrument) == "counter";
        yield return Describe(instrument);
        foreach (var (labels, value) in series)
        {
            yield return $"{name}{{{labels}}} {Number(value)}";
            if (hasStart)
                yield return $"{family}_created{{{labels}}} {_created}";
        }
    }

    /// <summary>
    /// Formats a histogram per endpoint. Equal labels are summed, since a real endpoint may be called <c>other</c>, like the overflow series.
    /// </summary>
    public IEnumerable<string> Format(Instrument instrument, ILookup<string, DurationHistogram> series)
    {
        var name = MetricNames.NameOf(instrument);
        var bounds = DurationHistogram.Bounds.Select(Bound).ToArray();
        if (series.Count > 0)
            yield return Describe(instrument);
        foreach (var histograms in series)
        {
            var (labels, count) = (Labels(new KeyValuePair<string, object?>("endpoint", histograms.Key)), 0L);
            for (var bucket = 0; bucket < bounds.Length; bucket++)
            {
                count += histograms.Sum(histogram => histogram.CountOf(bucket));
                yield return $"{name}_bucket{{{labels},le=\"{bounds[bucket]}\"}} {count}{Exemplar(histograms.First().ExemplarOf(bucket))}";
            }

            yield return $"{name}_sum{{{labels}}} {Number(histograms.Sum(static histogram => histogram.Sum))}";
            yield return $"{name}_count{{{labels}}} {count}";
            if (isOpenMetrics)
                yield return $"{name}_created{{{labels}}} {_created}";
        }
    }

    private static string Number(double value) => value.ToString(CultureInfo.InvariantCulture);

    private static string Seconds(DateTimeOffset moment) => Number(moment.ToUnixTimeMilliseconds() / 1000.0);

    private static string Escape(string text) => PrintableText.OfLines(text)
        .Replace(@"\", @"\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal).Replace("\n", @"\n", StringComparison.Ordinal);

    // Prometheus 2 compares this label as text, and the two formats spell a whole number differently.
    private string Bound(double bound) => double.IsInfinity(bound) ? "+Inf" : bound.ToString(isOpenMetrics ? "0.0###" : "0.####", CultureInfo.InvariantCulture);

    private string Exemplar(TraceExemplar? exemplar) => isOpenMetrics && exemplar is not null
        ? $" # {{trace_id=\"{exemplar.TraceId}\",span_id=\"{exemplar.SpanId}\"}} {Number(exemplar.Seconds)} {Seconds(exemplar.At)}"
        : "";

    private string Describe(Instrument instrument)
    {
        var name = isOpenMetrics ? MetricNames.FamilyOf(instrument) : MetricNames.NameOf(instrument);
        var unitLine = isOpenMetrics && MetricNames.UnitOf(instrument) is { } unit ? $"# UNIT {name} {unit}\n" : "";
        return $"# TYPE {name} {MetricNames.TypeOf(instrument)}\n{unitLine}# HELP {name} {instrument.Description}";
    }
}

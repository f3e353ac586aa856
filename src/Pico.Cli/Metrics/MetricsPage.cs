using System.Diagnostics.Metrics;
using System.Text;
using Pico.Agent.Local;
using Pico.Kubernetes;
using Pico.Server.Hosting;

namespace Pico.Cli.Metrics;

/// <summary>Writes docs/metrics.md: every metric as Prometheus shows it, from the instruments themselves.</summary>
internal static class MetricsPage
{
    private const string Head = """
        # Metrics

        <!-- Generated from the instruments by `make docs`; do not edit. -->

        Servers and controllers serve `/metrics` on their admin ports, an agent on its `--bind-addr`.
        Servers and controllers add the runtime's metrics (`dotnet_*`).
        They also speak OpenMetrics, with `…_created` series and with exemplars that link durations to traces.
        The chart has [dashboards and alerts](observability.md#dashboards-and-alerts).

        * Each node counts its own traffic since its start, so sum over the nodes. A labelled series can be missing until its first event.
        * A node tracks 1,000 endpoints separately and counts the rest as `other`. Offline endpoints keep their name; unknown names get an empty one.
        * Counters forget an endpoint after 10 minutes without upstreams and requests. Histograms keep 2,000 names, then use `otel_metric_overflow="true"`.
        * A node has at most 7,000 series with the label `customer`: 1,000 for offline customers, and three for each of the 2,000 with the most traffic.
          The exporter keeps 10,000 label sets of each of these metrics until the node restarts, and then uses `otel_metric_overflow="true"`.
        * Buckets end at 1, 2.5, 5, 10, 25, 50, 100, 250 and 500 ms, and 1, 2.5, 5, 10, 30 and 60 s (controller: up to 30 s).

        """;

    /// <summary>The page, in Markdown.</summary>
    public static async Task<string> WriteAsync()
    {
        var page = new StringBuilder(Head.ReplaceLineEndings("\n"));
        Section(page, "Server", await PicoServer.DescribeInstrumentsAsync());
        Section(page, "Controller", PicoController.DescribeInstruments());
        page.Append("\n## Agent\n\n| metric | type | labels | what |\n| --- | --- | --- | --- |\n");
        foreach (var metric in AgentMetrics.All)
            Row(page, metric.Name, metric.Type, metric.Labels, metric.Help);
        page.Append("\n## Labels\n\n| label | what |\n| --- | --- |\n");
        foreach (var (name, meaning) in MetricLabels.Meanings)
            page.Append($"| `{name}` | {meaning} |\n");
        return page.ToString();
    }

    /// <summary>The name that the exporter gives an instrument: points become underscores, the unit is appended, and <c>_total</c> to counters.</summary>
    public static string NameOf(Instrument instrument)
    {
        var name = instrument.Name.Replace('.', '_');
        var unit = instrument.Unit switch
        {
            "s" => "_seconds",
            "By" => "_bytes",
            _ => "",
        };
        if (!name.EndsWith(unit, StringComparison.Ordinal))
            name += unit;
        return TypeOf(instrument) == "counter" ? name + "_total" : name;
    }

    private static void Section(StringBuilder page, string title, IEnumerable<Instrument> instruments)
    {
        page.Append($"\n## {title}\n\n| metric | type | labels | what |\n| --- | --- | --- | --- |\n");
        foreach (var instrument in instruments.OrderBy(NameOf, StringComparer.Ordinal))
            Row(page, NameOf(instrument), TypeOf(instrument), MetricLabels.Of(instrument.Name), instrument.Description ?? "");
    }

    private static void Row(StringBuilder page, string name, string type, IReadOnlyList<string> labels, string help) =>
        page.Append($"| `{name}` | {type} | {string.Join(", ", labels.Select(static l => $"`{l}`"))} | {help} |\n");

    /// <summary>As Prometheus calls it: counter, gauge or histogram.</summary>
    public static string TypeOf(Instrument instrument)
    {
        var kind = instrument.GetType().Name;
        return kind.Contains("Histogram", StringComparison.Ordinal) ? "histogram" : kind.Contains("Gauge", StringComparison.Ordinal) ? "gauge" : "counter";
    }
}

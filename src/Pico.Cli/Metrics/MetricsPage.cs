using System.Diagnostics.Metrics;
using System.Text;
using Pico.Agent.Local;
using Pico.Kubernetes;
using Pico.Server.Admin.Metrics;
using Pico.Server.Hosting;

namespace Pico.Cli.Metrics;

/// <summary>Writes docs/metrics.md: every metric as Prometheus shows it, from the instruments themselves.</summary>
internal static class MetricsPage
{
    private const string Head = """
        # Metrics

        <!-- Generated from the instruments by `make docs`; do not edit. -->

        Servers and controllers serve `/metrics` on their admin ports. An agent serves it at its `--bind-addr`.
        In addition to the metrics below, servers and controllers export those of the .NET runtime (`dotnet_*`).
        They also support the OpenMetrics format, which adds `…_created` series, and exemplars that link durations to traces.
        The chart has [dashboards and alerts](monitoring.md#dashboards-and-alerts).

        * Each server (*node* in the tables) counts its own traffic since it started, so sum across servers.
        * A series with labels can be missing until its first event.
        * A server counts 1,000 endpoints under their own names, and the rest as `other`.
          Requests for an offline endpoint count under its name. Requests for an unknown name have an empty label.
        * Counters and histograms forget an endpoint after it has had no upstream and no request for 10 minutes.
        * `pico_tcp_failures_total` and `pico_tcp_cuts_total` begin at 0: eight series for each of 2,000 TCP endpoints, and for `other`.
          All unknown IDs share one series, with the cause `unknown_endpoint`. The status names the last 100 clients of each server, with three IDs each.
        * A stopping server asks a peer to count its interrupted connections (*cuts*). These counts are lost if that peer stops before a scrape.
          A crash hides the cuts that no other server sees, and a broken link counts at both of its ends.
          `forward` reports its lost sessions itself, so anyone allowed to use an endpoint can raise that endpoint's count.
        * `pico_endpoints_offline` also counts the removed endpoints that the status no longer lists.
        * The `pico_customer_…` metrics have at most 9,000 series per server. Up to 1,000 are for offline customers,
          and there are four for each of the 2,000 customers with the most traffic.
        * Histogram buckets end at 1, 2.5, 5, 10, 25, 50, 100, 250 and 500 ms, and 1, 2.5, 5, 10, 30 and 60 s.
          The controller's buckets end at 30 s.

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

    private static void Section(StringBuilder page, string title, IEnumerable<Instrument> instruments)
    {
        page.Append($"\n## {title}\n\n| metric | type | labels | what |\n| --- | --- | --- | --- |\n");
        foreach (var instrument in instruments.OrderBy(MetricNames.NameOf, StringComparer.Ordinal))
            Row(page, MetricNames.NameOf(instrument), MetricNames.TypeOf(instrument), MetricLabels.Of(instrument.Name), instrument.Description ?? "");
    }

    private static void Row(StringBuilder page, string name, string type, IReadOnlyList<string> labels, string help) =>
        page.Append($"| `{name}` | {type} | {string.Join(", ", labels.Select(static l => $"`{l}`"))} | {help} |\n");
}

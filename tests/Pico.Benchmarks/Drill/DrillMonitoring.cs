using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace Pico.Benchmarks.Drill;

/// <summary>What the webhook receiver got of one alert.</summary>
/// <param name="At">When.</param>
/// <param name="IsFiring">False if it is resolved.</param>
/// <param name="Labels">Its labels.</param>
internal sealed record Notification(DateTimeOffset At, bool IsFiring, IReadOnlyDictionary<string, string> Labels)
{
    private static readonly string[] ShownLabels = ["customer", "workload_cluster", "endpoint", "cause", "port", "pod"];

    public string Name => Labels["alertname"];

    /// <summary>Its customer or workload cluster; null if it names none.</summary>
    public string? Site => this["customer"] ?? this["workload_cluster"];

    /// <summary>A label's value; null if it is missing.</summary>
    public string? this[string label] => Labels.GetValueOrDefault(label);

    /// <inheritdoc/>
    public override string ToString() => string.Join(' ', ShownLabels.Where(Labels.ContainsKey).Select(label => $"{label}={Labels[label]}").Prepend(Name));
}

/// <summary>Prometheus with the chart's interval and rules, Alertmanager without grouping, and a webhook receiver.</summary>
internal sealed class DrillMonitoring(DrillContext context)
{
    private readonly ConcurrentQueue<Notification> _received = [];

    /// <summary>All notifications so far, the oldest first.</summary>
    public IReadOnlyList<Notification> Received => [.. _received];

    /// <summary>Starts them, and waits until they are ready.</summary>
    public async Task StartAsync()
    {
        var alertmanager = $"{context.Host(20)}:19093";
        var prometheus = $"{context.Host(20)}:19090";
        // The short group_interval also delivers an alert that outlasts its inhibition only briefly.
        var routes = context.Write("alertmanager.yaml", $$"""
            route: {receiver: drill, group_by: ['...'], group_wait: 30s, group_interval: 30s}
            receivers: [{name: drill, webhook_configs: [{url: 'http://{{await context.ServeAsync(ReceiveAsync)}}/'}]}]
            {{(context.Build.Inhibition is { } inhibition ? await File.ReadAllTextAsync(inhibition, context.Stopping) : "")}}
            """);
        var router = context.Start(
            "alertmanager", Tool.Alertmanager.Require(), "--config.file", routes, "--storage.path", context.PathOf("alertmanager"),
            "--web.listen-address", alertmanager, "--cluster.listen-address=");
        var scrapes = context.Write("prometheus.yaml", $$"""
            global: {scrape_interval: 30s, evaluation_interval: 30s}
            rule_files: ['{{context.Build.Rules}}']
            alerting: {alertmanagers: [{static_configs: [{targets: ['{{alertmanager}}']}]}]}
            scrape_configs:
              - job_name: pico/pico-server
                file_sd_configs: [{files: [{{DrillServers.TargetsFile}}], refresh_interval: 5s}]
                relabel_configs: [{target_label: namespace, replacement: pico}]
            """);
        var scraper = context.Start(
            "prometheus", Tool.Prometheus.Require(), "--config.file", scrapes, "--storage.tsdb.path", context.PathOf("prometheus"),
            "--web.listen-address", prometheus);
        await context.WaitForPageAsync(router, $"http://{alertmanager}/-/ready");
        await context.WaitForPageAsync(scraper, $"http://{prometheus}/-/ready");
    }

    private async Task ReceiveAsync(HttpContext http)
    {
        using var message = await JsonDocument.ParseAsync(http.Request.Body, cancellationToken: http.RequestAborted);
        foreach (var alert in message.RootElement.GetProperty("alerts").EnumerateArray())
        {
            var labels = alert.GetProperty("labels").EnumerateObject().ToDictionary(label => label.Name, label => $"{label.Value}");
            _received.Enqueue(new(context.Time.GetUtcNow(), alert.GetProperty("status").ValueEquals("firing"), labels));
        }
    }
}

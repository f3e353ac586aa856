using System.Diagnostics.Metrics;
using Pico.Agent.Local;
using Pico.AspNetCore.Hosting;

namespace Pico.AspNetCore.Observing;

/// <summary>
/// Publishes the agent's metrics by the meter <c>Pico.AspNetCore</c>. They keep the agent's names, so its dashboards and alerts also fit an application.
/// A value is read only when somebody collects it.
/// </summary>
internal sealed class PicoMeter(IMeterFactory meters, PicoListener listener)
{
    private const string Name = "Pico.AspNetCore";
    private const string Prefix = "pico_agent_";

    // These metrics do not apply in-process. They describe the agent's status port and services behind sockets.
    private static readonly string[] LeftOut = ["pico_agent_ready", "pico_agent_endpoints_unhealthy", "pico_agent_streams_refused_total"];

    /// <summary>Creates the instruments. Call it once.</summary>
    public void Publish()
    {
        var meter = meters.Create(Name);
        foreach (var metric in AgentMetrics.All.Where(metric => metric.Name.StartsWith(Prefix, StringComparison.Ordinal) && !LeftOut.Contains(metric.Name)))
        {
            if (metric.Type == "counter")
                meter.CreateObservableCounter(metric.Name, () => Read(metric), description: metric.Help);
            else
                meter.CreateObservableGauge(metric.Name, () => Read(metric), description: metric.Help);
        }
    }

    private static KeyValuePair<string, object?> Tag(string name, string value) => new(name, value);

    private IEnumerable<Measurement<double>> Read(AgentMetric metric) =>
        from agent in listener.Agents
        from sample in agent.Metrics.Read(metric)
        select new Measurement<double>(sample.Value, metric.Labels.Zip(sample.Labels, Tag).Append(Tag("endpoints", agent.Endpoints)));
}

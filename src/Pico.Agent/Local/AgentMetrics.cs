using System.Globalization;
using System.Text;
using System.Text.Json;
using Pico.Agent.Endpoints;
using Pico.Agent.Serving;
using Pico.Agent.Tunnels;
using Pico.Core;
using Pico.Core.Net;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Local;

/// <summary>
/// <c>/metrics</c> of the agent's own port, in the Prometheus text format, version 0.0.4. Written by hand, since a library for it costs an idle agent megabytes;
/// nothing is counted for it that is not counted anyway.
/// </summary>
internal sealed class AgentMetrics
{
    private const string Gauge = "gauge";
    private const string Counter = "counter";

    private static readonly (AgentMetric Metric, Func<AgentMetrics, IEnumerable<(string[] Labels, double Value)>> Read)[] Known =
    [
        (new("pico_agent_info", Gauge, "Always 1. The labels show the agent's name and version.", "name", "version"),
            static m => [([m._options.Name, UserAgent.Value], 1)]),
        (new("pico_agent_ready", Gauge, "1 if the agent is ready."), static m => One(m._isReady() ? 1 : 0)),
        (new("pico_agent_tunnels", Gauge, "Open tunnels."), static m => One(m._tunnels.Connected.Length)),
        (new("pico_agent_tunnels_wanted", Gauge, "Desired number of tunnels."), static m => One(m._options.Connections)),
        (new("pico_agent_tunnels_opened_total", Counter, "Tunnels opened, including reconnects and moves to another server."),
            static m => One(m._tunnels.Statistics.Opened)),
        (new("pico_agent_tunnels_ended_total", Counter, "Tunnels closed.", "reason"), static m => By(m._tunnels.Statistics.Ended)),
        (new("pico_agent_tunnels_resuming", Gauge, "Tunnels waiting for a new connection."),
            static m => One(m._tunnels.Sessions.Count(static s => s.Tunnel.IsResuming))),
        (new("pico_agent_tunnels_resumed_total", Counter, "Times a tunnel resumed over a new connection."), static m => One(m._tunnels.Resumes)),
        (new("pico_agent_tunnel_failures_total", Counter, "Failed attempts to open a tunnel.", "reason"), static m => By(m._tunnels.Statistics.Failed)),
        (new("pico_agent_tunnel_round_trip_seconds", Gauge, "Shortest recent round trip to a connected server.", "node"),
            static m => RoundTrips(m._tunnels.Sessions)),
        (new("pico_agent_window_waits_total", Counter, "Times flow control blocked a stream to the server."), static m => One(m._tunnels.WindowWaits)),
        (new("pico_agent_window_free_bytes", Gauge, "Unused receive budget. When it nears 0, transfers to services slow down."),
            static m => One(m._tunnels.FreeWindow)),
        (new("pico_agent_token_remaining_seconds", Gauge, "Time until the earliest tunnel token expiry, if any."), static m => m.TokenRemaining()),
        (new("pico_agent_registrations", Gauge, "Registrations across all tunnels."), static m => One(m._tunnels.Connected.Sum(s => s.Registrar.Count))),
        (new("pico_agent_registrations_refused", Gauge, "Registrations rejected by servers."),
            static m => One(m._tunnels.Sessions.Sum(s => s.Registrar.Refusals.Count))),
        (new("pico_agent_endpoints", Gauge, "Endpoints served."), static m => One(m._table.Endpoints.Count)),
        (new("pico_agent_endpoints_unhealthy", Gauge, "Endpoints withdrawn because their service is unhealthy."), static m => One(m._table.Endpoints.Values.Count(e => !e.IsHealthy))),
        (new("pico_agent_streams", Gauge, "Open streams."), static m => One(m._traffic.Active)),
        (new("pico_agent_streams_accepted_total", Counter, "Streams connected to their service."), static m => One(m._traffic.Accepted)),
        (new("pico_agent_streams_refused_total", Counter, "Streams refused because the service was unreachable."), static m => One(m._traffic.Refused)),
        (new("pico_agent_sessions_waiting", Gauge, "Forwarded connections that lost their server and are waiting to resume."),
            static m => One(m._tunnels.SessionTable.Waiting)),
        (new("pico_agent_sessions_resumed_total", Counter, "Times a forwarded connection resumed through another server."),
            static m => One(m._tunnels.SessionTable.Resumed)),
        (new("pico_agent_sessions_unprotected_total", Counter, "Times a stalled forwarded connection became non-resumable to free memory for others."),
            static m => One(m._tunnels.SessionTable.Keeper.UnprotectedCount)),
        (new("pico_agent_session_kept_bytes", Gauge, "Memory holding data that forwarded connections may need to resend."),
            static m => One(m._tunnels.SessionTable.Keeper.Held)),
        (new("pico_agent_service_sent_bytes_total", Counter, "Bytes sent to services."), static m => One(m._traffic.ToService)),
        (new("pico_agent_service_received_bytes_total", Counter, "Bytes received from services."), static m => One(m._traffic.FromService)),
        (new("process_resident_memory_bytes", Gauge, "Resident memory."), static _ => One(Environment.WorkingSet)),
        (new("dotnet_gc_heap_total_allocated_bytes_total", Counter, "Bytes allocated on the managed heap."), static _ => One(GC.GetTotalAllocatedBytes())),
        (new("process_cpu_seconds_total", Counter, "CPU time used."), static _ => One(Environment.CpuUsage.TotalTime.TotalSeconds)),
    ];

    private readonly AgentOptions _options;
    private readonly EndpointTable _table;
    private readonly TunnelSet _tunnels;
    private readonly ForwardingStatistics _traffic;
    private readonly Func<bool> _isReady;
    private readonly TimeProvider _time;

    internal AgentMetrics(AgentOptions options, EndpointTable table, TunnelSet tunnels, ForwardingStatistics traffic, Func<bool> isReady, TimeProvider time) =>
        (_options, _table, _tunnels, _traffic, _isReady, _time) = (options, table, tunnels, traffic, isReady, time);

    /// <summary>All that there are, in the order of the page.</summary>
    public static IReadOnlyList<AgentMetric> All { get; } = [.. Known.Select(static k => k.Metric)];

    /// <summary>The values of <paramref name="metric"/> at this moment, each with the values of its labels.</summary>
    public IEnumerable<(string[] Labels, double Value)> Read(AgentMetric metric) => Array.Find(Known, k => k.Metric == metric).Read(this);

    /// <summary>The page at this moment.</summary>
    public string Write()
    {
        var text = new StringBuilder();
        foreach (var (metric, read) in Known)
        {
            text.Append(CultureInfo.InvariantCulture, $"# HELP {metric.Name} {metric.Help}\n# TYPE {metric.Name} {metric.Type}\n");
            foreach (var (labels, value) in read(this))
                text.Append(CultureInfo.InvariantCulture, $"{metric.Name}{Labels(metric.Labels, labels)} {value}\n");
        }

        return text.ToString();
    }

    private static string Labels(IReadOnlyList<string> names, string[] values) =>
        names.Count == 0 ? "" : $"{{{string.Join(",", names.Zip(values, static (name, value) => $"{name}=\"{Escape(value)}\""))}}}";

    private static string Escape(string value) => PrintableText.OfLines(value)
        .Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);

    private static IEnumerable<(string[] Labels, double Value)> One(double value) => [([], value)];

    private static IEnumerable<(string[] Labels, double Value)> By(IEnumerable<KeyValuePair<TunnelError, long>> counts) =>
        counts.Select(static c => (new[] { JsonNamingPolicy.SnakeCaseLower.ConvertName(c.Key.ToString()) }, (double)c.Value));

    // Two tunnels to one node make one value.
    private static IEnumerable<(string[] Labels, double Value)> RoundTrips(IEnumerable<TunnelSession> sessions) =>
        sessions.GroupBy(static s => s.Tunnel.Remote.Id).Select(static g => (new[] { g.Key }, g.Min(static s => s.Tunnel.RoundTripTime.TotalSeconds)));

    private IEnumerable<(string[] Labels, double Value)> TokenRemaining() =>
        _tunnels.Sessions.Select(static s => s.Credential.Current.Expires).Min() is { } expires ? One((expires - _time.GetUtcNow()).TotalSeconds) : [];
}

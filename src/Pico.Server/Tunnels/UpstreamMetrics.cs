using System.Diagnostics.Metrics;
using Pico.Server.Node;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Resuming;

namespace Pico.Server.Tunnels;

/// <summary>What is measured of tunnels and routes: looked up when somebody asks, free otherwise.</summary>
internal sealed class UpstreamMetrics
{
    private readonly AgentTunnels _tunnels;
    private readonly TunnelAdmission _admission;

    public UpstreamMetrics(
        IMeterFactory meters, RouteTable routes, AgentTunnels tunnels, TunnelAdmission admission, ResumeTable resumes, ServerTunnelOptions options)
    {
        (_tunnels, _admission) = (tunnels, admission);
        var meter = ServerMeter.Of(meters);
        meter.CreateObservableGauge("pico.endpoints", () => routes.Count, "{endpoint}", "Endpoints with an upstream on any server.");
        meter.CreateObservableGauge(
            "pico.registrations", () => _tunnels.All.Sum(t => t.Upstreams.Count), "{registration}", "Upstreams registered on this server.");
        meter.CreateObservableGauge(
            "pico.streams", () => _tunnels.All.Sum(t => t.Connection.StreamCount), "{stream}", "Open streams in all tunnels, including idle ones.");
        meter.CreateObservableGauge("pico.tunnels", () => _tunnels.Count, "{tunnel}", "Open agent tunnels on this server.");
        meter.CreateObservableCounter("pico.tunnels.opened", () => _tunnels.Opened, "{tunnel}", "Agent tunnels accepted, including reconnects.");
        meter.CreateObservableCounter("pico.tunnels.refused", MeasureRefusals, "{tunnel}", "Agent tunnels refused.");
        meter.CreateObservableCounter("pico.tunnel.bytes", MeasureBytes, "By", "Tunnel payload bytes.");
        meter.CreateObservableCounter(
            "pico.tunnel.window.waits", () => _tunnels.Totals.WindowWaits, "{wait}", "Times flow control blocked a stream to an agent.");
        meter.CreateObservableGauge(
            "pico.tunnel.window.free", () => _tunnels.All.Min(static t => (long?)t.Connection.FreeWindow) ?? TunnelOptions.Default.ReceiveBudget, "By",
            "Lowest remaining receive budget of any agent tunnel. Near 0, that tunnel slows down.");
        meter.CreateObservableGauge(
            "pico.tunnel.window.held", () => options.WindowPool.Held, "By",
            "Receive windows of all agent and forward tunnels.");
        meter.CreateObservableGauge("pico.tunnels.resuming", () => resumes.Waiting, "{tunnel}", "Agent tunnels waiting for a new connection.");
        meter.CreateObservableCounter("pico.tunnel.breaks", () => resumes.Breaks, "{break}", "Times a resumable tunnel lost its connection.");
        meter.CreateObservableCounter("pico.tunnels.resumed", () => resumes.Resumes, "{tunnel}", "Times a tunnel resumed on a new connection.");
        var ended = meter.CreateCounter<long>("pico.tunnels.ended", "{tunnel}", "Agent tunnels closed.");
        tunnels.Removed += tunnel => ended.Add(1, EndOf(tunnel));
    }

    private static KeyValuePair<string, object?> EndOf(TunnelRecord tunnel) =>
        tunnel.Connection.Completion is { IsCompletedSuccessfully: true } end ? MetricLabel.Of("reason", end.Result.Error) : new("reason", "other");

    private IEnumerable<Measurement<long>> MeasureRefusals()
    {
        foreach (var (reason, count) in _admission.Refusals)
            yield return new Measurement<long>(count, MetricLabel.Of("reason", reason));
    }

    private IEnumerable<Measurement<long>> MeasureBytes()
    {
        var totals = _tunnels.Totals;
        yield return new Measurement<long>(totals.Received, new KeyValuePair<string, object?>("direction", "received"));
        yield return new Measurement<long>(totals.Sent, new KeyValuePair<string, object?>("direction", "sent"));
    }
}

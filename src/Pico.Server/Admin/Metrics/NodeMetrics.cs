using System.Diagnostics.Metrics;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Status;
using Pico.Server.Node;
using Pico.Server.Proxy;
using Pico.Tunnel.Buffers;

namespace Pico.Server.Admin.Metrics;

/// <summary>What is measured of the node itself: looked up when somebody asks, free otherwise.</summary>
internal sealed class NodeMetrics
{
    private readonly NodeIdentity _node;
    private readonly EventLog _events;

    public NodeMetrics(IMeterFactory meters, NodeIdentity node, NodeLifecycle lifecycle, ClientConnections connections, PortReporter ports, EventLog events)
    {
        (_node, _events) = (node, events);
        var meter = ServerMeter.Of(meters);
        meter.CreateObservableGauge("pico.node.info", MeasureNode, null, "Always 1. Labels give the server's ID, version and zone.");
        meter.CreateObservableGauge(
            "pico.node.ready", () => lifecycle.IsReady ? 1 : 0, null,
            "1 if the server is listening, has joined the cluster, has the required token keys and is not draining.");
        meter.CreateObservableGauge("pico.node.start_time", () => MeasureStart(lifecycle), "s", "When the server started, in seconds since 1970.");
        meter.CreateObservableGauge("pico.node.draining", () => lifecycle.IsDraining ? 1 : 0, null, "1 if the server is draining.");
        meter.CreateObservableGauge(
            "pico.node.lingering_sessions", () => lifecycle.Lingering?.Sessions ?? 0, "{session}",
            "Long-lived connections that a draining server is waiting for.");
        meter.CreateObservableGauge("pico.node.unused_buffer", () => BlockPool.TotalUnusedBytes, "By", "Heap space in buffers that are kept for reuse.");
        meter.CreateObservableGauge("pico.connections", () => connections.Count, "{connection}", "Open client connections.");
        meter.CreateObservableGauge("pico.ports.failed", ports.CountFailed, "{port}", "Endpoint ports that the server cannot open.");
        meter.CreateObservableCounter("pico.events", MeasureEvents, "{event}", "Events, including those omitted from /events.");
    }

    private static IEnumerable<Measurement<double>> MeasureStart(NodeLifecycle lifecycle) =>
        lifecycle.StartedAt is { } start ? [new(start.ToUnixTimeMilliseconds() / 1000.0)] : [];

    private IEnumerable<Measurement<int>> MeasureNode()
    {
        yield return new Measurement<int>(1, new("node", _node.Id), new("version", _node.Version), new("zone", _node.Zone));
    }

    private IEnumerable<Measurement<long>> MeasureEvents()
    {
        foreach (var kind in Enum.GetValues<EventKind>())
            yield return new Measurement<long>(_events.CountOf(kind), MetricLabel.Of("kind", kind));
    }
}

using System.Diagnostics.Metrics;
using Pico.Server.Node;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Metrics;

/// <summary>
/// The endpoints that are down while their customer or workload cluster is connected. Only those have a series, so no limit on names applies.
/// </summary>
internal sealed class EndpointProblemMetrics
{
    private readonly RouteTable _routes;
    private readonly NodeLifecycle _lifecycle;
    private readonly WorkloadClusterMetrics _clusters;
    private readonly FailingServices _services;

    public EndpointProblemMetrics(IMeterFactory meters, RouteTable routes, NodeLifecycle lifecycle, WorkloadClusterMetrics clusters, FailingServices services)
    {
        (_routes, _lifecycle, _clusters, _services) = (routes, lifecycle, clusters, services);
        ServerMeter.Of(meters).CreateObservableGauge(
            "pico.endpoint.problem", Measure, null,
            "1 for each endpoint of a connected customer or workload cluster that has no agent, or whose service no agent reaches.");
    }

    private IEnumerable<Measurement<int>> Measure()
    {
        // A server that has not joined the others knows no routes.
        if (!_routes.Catalog.HasSites || !_lifecycle.IsReady)
            return [];
        // After a restart, no server knows which endpoints have had an agent. So one that never had any counts too, as in the status.
        return _routes.Offline.All.Select(static offline => offline.Id).Union(_services.Find(), StringComparer.Ordinal)
            .Where(IsOfConnectedSite)
            .Select(static id => new Measurement<int>(1, new KeyValuePair<string, object?>("endpoint", id)));
    }

    // "Connected" means what it does in the sites' own metrics, so that an outage raises either the site's alert or the endpoint's.
    private bool IsOfConnectedSite(string endpointId)
    {
        var entry = _routes.Catalog.Find(endpointId);
        if (entry.IsClosed)
            return false;
        if (entry.Item is { } item)
            return _clusters.IsConnected(item.Cluster);
        return entry.Customer is { } customer && _routes.Catalog.IdsOfCustomer(customer).Any(id => _routes.TryGet(id, out _));
    }
}

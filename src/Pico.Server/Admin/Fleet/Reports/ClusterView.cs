using Pico.Model;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Auth.Catalog;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>The other nodes' reports at one moment, joined with what this node knows. One request uses it.</summary>
internal sealed class ClusterView
{
    private readonly ILookup<string, EndpointAtNode> _figures;
    private readonly RouteTable _routes;
    private readonly DateTimeOffset _now;

    public ClusterView(Survey<NodeReport> others, NodeReport own, RouteTable routes, AgentHistory history, DateTimeOffset now)
    {
        (Others, _routes, _now) = (others, routes, now);
        Snapshot = FleetSnapshot.Merge([own, .. others.Answers]);
        UnreachableServices = new(history, others.Answers);
        _figures = others.Answers.SelectMany(static report => report.Endpoints).ToLookup(static endpoint => endpoint.Id, StringComparer.Ordinal);
        // Check outages against the route table, which is newer than any report.
        Outages = [.. Snapshot.Outages.Where(IsMissed)];
    }

    /// <summary>What all nodes that answered know, this one included.</summary>
    public FleetSnapshot Snapshot { get; }

    /// <summary>The other nodes' reports.</summary>
    public Survey<NodeReport> Others { get; }

    /// <summary>The owners of the endpoints.</summary>
    public EndpointCatalog Catalog => _routes.Catalog;

    /// <summary>The services that no agent reaches.</summary>
    public UnreachableServices UnreachableServices { get; }

    /// <summary>The offline endpoints, in no order.</summary>
    public IReadOnlyCollection<Outage> Outages { get; }

    /// <summary>Why the endpoint is offline; null if it is served or unknown.</summary>
    public Outage? OutageOf(string endpointId) => Snapshot.OutageOf(endpointId) is { } outage && IsMissed(outage) ? outage : null;

    /// <summary>True if the endpoint has an agent.</summary>
    public bool IsServed(string endpointId) => _routes.TryGet(endpointId, out _);

    /// <summary>The warnings about the endpoint's refused and cut TCP connections.</summary>
    public IReadOnlyList<HealthFinding> WarningsOf(string endpointId) => TcpWarnings.Of(Snapshot.TroublesOf(endpointId));

    /// <summary>This node's counters of refused requests for an offline endpoint; null if there were none.</summary>
    public EndpointTraffic? TrafficOf(Outage outage) => _routes.Offline.Find(outage.Id)?.KnownTraffic;

    /// <summary>The endpoint's health and traffic statistics from each peer node that reports them.</summary>
    public IEnumerable<EndpointAtNode> FiguresOf(string endpointId) => _figures[endpointId];

    private bool IsMissed(Outage outage) => !_routes.TryGet(outage.Id, out _) && !outage.IsAbandoned(_now);
}

using Pico.Model;
using Pico.Model.Customers;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Fleet;

/// <summary>The other nodes' reports at one moment, joined with what this node knows. One request uses it.</summary>
internal sealed class ClusterView
{
    private readonly ILookup<string, EndpointAtNode> _figures;
    private readonly RouteTable _routes;

    public ClusterView(Survey<NodeReport> others, NodeReport own, RouteTable routes, CustomerList customers)
    {
        (Others, Customers, _routes) = (others, customers, routes);
        Snapshot = FleetSnapshot.Merge([own, .. others.Answers]);
        _figures = others.Answers.SelectMany(static report => report.Endpoints).ToLookup(static endpoint => endpoint.Id, StringComparer.Ordinal);
        // The routes are newer than any report.
        Outages = [.. Snapshot.Outages.Where(outage => routes.Offline.Counts(outage.Id))];
    }

    /// <summary>What all nodes that answered know, this one included.</summary>
    public FleetSnapshot Snapshot { get; }

    /// <summary>The other nodes' reports.</summary>
    public Survey<NodeReport> Others { get; }

    /// <summary>The customers' records.</summary>
    public CustomerList Customers { get; }

    /// <summary>The offline endpoints, in no order.</summary>
    public IReadOnlyCollection<Outage> Outages { get; }

    /// <summary>Why the endpoint is offline; null if it is served or unknown.</summary>
    public Outage? OutageOf(string endpointId) => _routes.Offline.Counts(endpointId) ? Snapshot.OutageOf(endpointId) : null;

    /// <summary>Where this node counts the refused requests of an offline endpoint; null if there were none.</summary>
    public EndpointTraffic? TrafficOf(Outage outage) => _routes.Offline.Find(outage.Id)?.KnownTraffic;

    /// <summary>The endpoint's figures at the other nodes that have any.</summary>
    public IEnumerable<EndpointAtNode> FiguresOf(string endpointId) => _figures[endpointId];

    /// <summary>The name of the customer whose record has the endpoint; null if none has.</summary>
    public string? CustomerOf(string endpointId) => Customers.FindEndpoint(endpointId)?.Customer.Name;
}

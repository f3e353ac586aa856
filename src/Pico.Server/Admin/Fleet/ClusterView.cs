using Pico.Model;
using Pico.Options.Customers;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Fleet;

/// <summary>The other nodes' reports at one moment, joined with what this node knows. One request uses it.</summary>
internal sealed class ClusterView
{
    private readonly ILookup<string, EndpointAtNode> _figures;
    private readonly Dictionary<string, Outage> _outages = new(StringComparer.OrdinalIgnoreCase);
    private readonly Lazy<ILookup<string, CustomerPresence>> _presence;
    private readonly RouteTable _routes;

    public ClusterView(Survey<NodeReport> others, OwnReport own, RouteTable routes, CustomerList customers)
    {
        (Others, Customers, _routes) = (others, customers, routes);
        _figures = others.Answers.SelectMany(static report => report.Endpoints).ToLookup(static endpoint => endpoint.Id, StringComparer.Ordinal);
        _presence = new(() => others.Answers.SelectMany(static report => report.Customers).Concat(own.Customers()).ToLookup(static part => part.Name));
        // The routes are newer than any report.
        var reported = others.Answers.SelectMany(static report => report.Outages).Where(outage => !routes.TryGet(outage.Id, out _));
        foreach (var outage in own.Outages().Concat(reported))
            _outages[outage.Id] = _outages.TryGetValue(outage.Id, out var known) ? known.Merge(outage) : outage;
    }

    /// <summary>The other nodes' reports.</summary>
    public Survey<NodeReport> Others { get; }

    /// <summary>The customers' records.</summary>
    public CustomerList Customers { get; }

    /// <summary>The offline endpoints, in no order.</summary>
    public IReadOnlyCollection<Outage> Outages => _outages.Values;

    /// <summary>Why the endpoint is offline; null if it is served or unknown.</summary>
    public Outage? OutageOf(string endpointId) => _outages.GetValueOrDefault(endpointId);

    /// <summary>Where this node counts the refused requests of an offline endpoint; null if there were none.</summary>
    public EndpointTraffic? TrafficOf(Outage outage) => _routes.Offline.Find(outage.Id)?.KnownTraffic;

    /// <summary>The endpoint's figures at the other nodes that have any.</summary>
    public IEnumerable<EndpointAtNode> FiguresOf(string endpointId) => _figures[endpointId];

    /// <summary>The name of the customer whose record has the endpoint; null if none has.</summary>
    public string? CustomerOf(string endpointId) => Customers.FindEndpoint(endpointId)?.Customer.Name;

    /// <summary>What all nodes know of a customer's agents.</summary>
    public CustomerPresence PresenceOf(string name) => CustomerPresence.Merge(name, [.. _presence.Value[name]]);
}

using Pico.Model;
using Pico.Model.Customers;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Node;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Customers;

/// <summary>Gathers a customer's facts, and converts the assessed health to the Admin API's types.</summary>
internal sealed class CustomerReporter(RouteTable routes, EndpointReporter endpoints, TimeProvider time)
{
    public CustomerHealth Assess(Customer customer, ClusterView cluster) =>
        FactsOf(customer, Snapshot(customer, cluster), cluster).Assess(time.GetUtcNow());

    /// <summary>The warnings about a customer's agents; none if its record is gone.</summary>
    public IReadOnlyList<HealthFinding> WarningsOf(CustomerPresence presence) =>
        routes.Catalog.Customers.Find(presence.Name) is { } customer ? AgentWarnings.Of(customer, presence, time.GetUtcNow()) : [];

    public CustomerStatus Describe(Customer customer, ClusterView cluster)
    {
        var snapshots = Snapshot(customer, cluster);
        var facts = FactsOf(customer, snapshots, cluster);
        var (health, traffic) = (facts.Assess(time.GetUtcNow()), cluster.Snapshot.TrafficOf(customer.Name));
        var lastsForEver = customer.Credentials.Any(static credential => credential.Expires is null);
        return new CustomerStatus
        {
            Name = customer.Name,
            Labels = customer.Labels,
            State = MetricLabel.Of(health.State),
            Cause = FindingTable.CodeOf(health.Cause),
            Reason = health.Reason,
            Warnings = [.. health.Warnings.Select(CustomerWarning.Of)],
            Since = health.Since,
            DegradedSince = health.DegradedSince,
            SilentSince = SilentSince(snapshots),
            LastHeardAt = facts.LastHeardAt,
            ExpiresAt = lastsForEver ? null : customer.Credentials.Max(static credential => credential.Expires),
            RequestsPerSecond = Math.Round(snapshots.Sum(static each => each.Traffic.RequestsPerSecond), 2),
            ErrorsPerSecond = Math.Round(snapshots.Sum(static each => each.Traffic.ErrorsPerSecond), 2),
            BytesReceived = traffic.BytesReceived,
            BytesSent = traffic.BytesSent,
            Connections = traffic.Connections,
            ReadyEndpoints = health.Endpoints.Count(static endpoint => endpoint.IsReady),
            Endpoints = [.. customer.Endpoints.Select((entry, i) => Describe(entry, snapshots[i], health.Endpoints[i]))],
            Agents = facts.Presence.Agents,
            LastSeen = facts.LastDeparture,
            LastRefusal = facts.Presence.LastRefusal,
            Problems = facts.Problems,
        };
    }

    private CustomerFacts FactsOf(Customer customer, List<EndpointSnapshot> snapshots, ClusterView cluster) =>
        new(customer, cluster.Snapshot.PresenceOf(customer.Name), [.. snapshots.Select(FactsOf)])
        {
            Problems = [.. cluster.Catalog.Customers.ProblemsOf(customer)],
            Troubles = [.. routes.Catalog.FindIdsLeftTo([customer]).SelectMany(cluster.Snapshot.TroublesOf)],
            NodeWithoutRecords = cluster.Snapshot.NodeWithoutRecords,
        };

    private static EndpointFacts FactsOf(EndpointSnapshot snapshot) => snapshot.Declaration.CustomersRival is { } rival
        ? snapshot.Facts with { Conflict = $"The ID belongs to {rival}. Rename one of the two endpoints." }
        : snapshot.Facts;

    private static DateTimeOffset? SilentSince(List<EndpointSnapshot> snapshots)
    {
        var times = snapshots.Where(static each => each.Endpoint is not null).Select(static each => each.Traffic.SilentSince).ToList();
        return times.Contains(null) ? null : times.Max();
    }

    private static PermittedEndpoint Describe(CustomerEndpoint entry, EndpointSnapshot snapshot, EndpointHealth health)
    {
        var protocol = snapshot.Protocol.Length > 0 ? snapshot.Protocol : entry.Protocol?.ToLowerInvariant() ?? "";
        return new PermittedEndpoint(entry.Id, protocol, entry.IsPublic, health.State, health.Reason, FindingTable.CodeOf(health.Cause));
    }

    private List<EndpointSnapshot> Snapshot(Customer customer, ClusterView cluster) =>
        [.. customer.Endpoints.Select(entry => Snapshot(entry.Id, cluster))];

    // The agents, traffic and outages of an ID that the customer has lost are its owner's.
    private EndpointSnapshot Snapshot(string endpointId, ClusterView cluster)
    {
        if (cluster.Catalog.Find(endpointId) is { CustomersRival: not null } lost)
            return endpoints.Snapshot(endpointId, traffic: null) with { Declaration = lost };
        if (routes.TryGet(endpointId, out var endpoint))
            return endpoints.Snapshot(endpoint, cluster);
        return cluster.OutageOf(endpointId) is { } outage ? endpoints.Snapshot(outage, cluster) : endpoints.Snapshot(endpointId, traffic: null);
    }
}

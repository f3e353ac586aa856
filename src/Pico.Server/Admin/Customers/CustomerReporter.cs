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
    public CustomerHealth Assess(CustomerRecord record, ClusterView cluster) => FactsOf(record, Look(record, cluster), cluster).Assess(time.GetUtcNow());

    /// <summary>The warnings about a customer's agents; none if its record is gone.</summary>
    public IReadOnlyList<HealthFinding> WarningsOf(CustomerPresence presence) =>
        routes.Catalog.Customers.Find(presence.Name) is { } record ? AgentWarnings.Of(record, presence, time.GetUtcNow()) : [];

    public CustomerStatus Describe(CustomerRecord record, ClusterView cluster)
    {
        var views = Look(record, cluster);
        var facts = FactsOf(record, views, cluster);
        var (health, traffic) = (facts.Assess(time.GetUtcNow()), cluster.Snapshot.TrafficOf(record.Name));
        var lastsForEver = record.Credentials.Any(static credential => credential.Expires is null);
        return new CustomerStatus
        {
            Name = record.Name,
            Labels = record.Labels,
            State = MetricLabel.Of(health.State),
            Cause = FindingTable.CodeOf(health.Cause),
            Reason = health.Reason,
            Warnings = [.. health.Warnings.Select(CustomerWarning.Of)],
            Since = health.Since,
            LastHeardAt = facts.LastHeardAt,
            ExpiresAt = lastsForEver ? null : record.Credentials.Max(static credential => credential.Expires),
            RequestsPerSecond = Math.Round(views.Sum(static view => view.RequestsPerSecond), 2),
            ErrorsPerSecond = Math.Round(views.Sum(static view => view.ErrorsPerSecond), 2),
            BytesReceived = traffic.BytesReceived,
            BytesSent = traffic.BytesSent,
            Connections = traffic.Connections,
            ReadyEndpoints = health.Endpoints.Count(static endpoint => endpoint.IsReady),
            Endpoints = [.. record.Endpoints.Select((entry, i) => Describe(entry, views[i], health.Endpoints[i]))],
            Agents = facts.Presence.Agents,
            LastSeen = facts.Presence.LastSeen,
            LastRefusal = facts.Presence.LastRefusal,
            Problems = facts.Problems,
        };
    }

    private CustomerFacts FactsOf(CustomerRecord record, List<EndpointView> views, ClusterView cluster) =>
        new(record, cluster.Snapshot.PresenceOf(record.Name), [.. views.Select(FactsOf)])
        {
            Problems = [.. cluster.Customers.ProblemsOf(record)],
            Troubles = [.. routes.Catalog.FindIdsLeftTo([record]).SelectMany(cluster.Snapshot.TroublesOf)],
            NodeWithoutRecords = cluster.Snapshot.NodeWithoutRecords,
        };

    private EndpointFacts FactsOf(EndpointView view) => new(view.Id, IsServed: view.Endpoint is not null)
    {
        Outage = view.Outage,
        Conflict = routes.Catalog.Find(view.Id).CustomersRival is { } rival ? $"The ID belongs to {rival}. Rename one of the two endpoints." : null,
        StateByTraffic = view.State,
        ServiceErrorAge = endpoints.AgeOfServiceError(view),
        TrafficError = AddOverloadReason(EndpointReporter.ErrorOf(view), EndpointReporter.OverloadReasonOf(view)),
    };

    private static string? AddOverloadReason(string? error, string? reason) => reason is null ? error : $"{error} ({reason})";

    private static PermittedEndpoint Describe(CustomerEndpoint entry, EndpointView view, EndpointHealth health)
    {
        var protocol = view.Protocol.Length > 0 ? view.Protocol : entry.Protocol?.ToLowerInvariant() ?? "";
        return new PermittedEndpoint(entry.Id, protocol, entry.IsPublic, health.State, health.Reason, FindingTable.CodeOf(health.Cause));
    }

    private List<EndpointView> Look(CustomerRecord record, ClusterView cluster) => [.. record.Endpoints.Select(entry => Look(entry.Id, cluster))];

    // The agents, traffic and outages of an ID that the customer has lost are its owner's.
    private EndpointView Look(string endpointId, ClusterView cluster)
    {
        if (routes.Catalog.Find(endpointId).CustomersRival is not null)
            return endpoints.Look(endpointId, traffic: null);
        if (routes.TryGet(endpointId, out var endpoint))
            return endpoints.Look(endpoint, cluster);
        return cluster.OutageOf(endpointId) is { } outage ? endpoints.Look(outage, cluster) : endpoints.Look(endpointId, traffic: null);
    }
}

using Pico.Model;
using Pico.Server.Admin.Status;
using Pico.Server.Node;

namespace Pico.Server.Admin.Fleet;

/// <summary>
/// Lists the cluster's problems in this order: nodes and files, workload clusters, recent outages, failing endpoints,
/// and customers or endpoints that never connected.
/// </summary>
internal sealed class ProblemFinder(
    CustomerReporter customers, EndpointReporter endpoints, OwnWorkloadClusters workloadClusters, IPortList ports, TimeProvider time)
{
    private const int MaxProblems = 10;

    /// <summary>Above this count, customers or endpoints that never connected are grouped, so that they do not hide other problems.</summary>
    private const int MaxUnseen = 3;

    /// <summary>Sums up the cluster. <paramref name="unhealthy"/> are all endpoints that are not healthy.</summary>
    public ClusterSummary Summarize(ClusterView cluster, IReadOnlyList<NodeStatus> nodes, IReadOnlyList<EndpointView> unhealthy)
    {
        var verdicts = cluster.Customers.All.Select(record => (record.Name, Health: customers.Assess(record, cluster))).ToList();
        var workloads = new WorkloadClusterProblems(workloadClusters.Assess(cluster.Others), cluster.Snapshot);
        var ofWorkloads = workloads.List().ToLookup(static problem => problem.State == "warning");
        var ofEndpoints = unhealthy.Where(view => cluster.CustomerOf(view.Id) is null && !workloads.Explains(view))
            .Select(view => Of(endpoints.Describe(view, mostUpstreams: 0)));
        var byUnseen = verdicts.SelectMany(static each => Of(each.Name, each.Health)).Concat(ofEndpoints).Concat(OfConnections(cluster))
            .Concat(OfClients(cluster))
            .Concat(OfTokens(cluster.Snapshot))
            .Concat(ofWorkloads[true])
            .OrderBy(static problem => problem.State switch { "offline" => 0, "degraded" => 2, "warning" => 3, _ => 1 })
            .ThenByDescending(static problem => problem.Since)
            .ThenBy(static problem => problem.Name, StringComparer.Ordinal)
            .ToLookup(static problem => problem.IsNeverSeen);
        List<ClusterProblem> all =
        [
            .. nodes.Select(node => Of(node, cluster)).OfType<ClusterProblem>(),
            .. ClusterHealth.Assess(cluster.Snapshot, time.GetUtcNow()).Select(Of),
            .. OfPorts(),
            .. ofWorkloads[false],
            .. byUnseen[false],
            .. byUnseen[true].GroupBy(static problem => problem.Kind).SelectMany(Condense),
        ];
        var offline = verdicts.Count(static each => each.Health.State == CustomerState.Offline);
        var degraded = verdicts.Count(static each => each.Health.State == CustomerState.Degraded);
        return new ClusterSummary(verdicts.Count, offline, degraded, cluster.Outages.Count, all.Count, [.. all.Take(MaxProblems)])
        {
            CustomersWithOldAgents = verdicts.Count(static each => each.Health.Warnings.Any(static warning => warning.Cause == HealthCause.OldAgent)),
            WorkloadClusters = workloads.Total,
            WorkloadClustersOffline = workloads.Count(WorkloadClusterState.Offline),
            WorkloadClustersInvalid = workloads.Count(WorkloadClusterState.Invalid),
        };
    }

    private static IEnumerable<ClusterProblem> Condense(IGrouping<string, ClusterProblem> unseen) => unseen.Count() is var count && count <= MaxUnseen
        ? unseen
        : [new ClusterProblem($"{unseen.Key}s", $"{count} {unseen.Key}s", "offline", Outage.NeverSeen)];

    private static IEnumerable<ClusterProblem> Of(string name, CustomerHealth health)
    {
        var isNeverSeen = health is { State: CustomerState.Offline, Cause: HealthCause.NeverSeen };
        var hasLeft = health is { State: CustomerState.Offline, Cause: not (HealthCause.Registering or HealthCause.NotRegistered) };
        if (health.State is CustomerState.Offline or CustomerState.Degraded)
            yield return new("customer", name, MetricLabel.Of(health.State), health.Reason, hasLeft ? health.Since : null) { IsNeverSeen = isNeverSeen };
        if (health.Cause == HealthCause.StillConnected)
            yield return new("customer", name, "warning", $"The customer is suspended. {health.Reason}");
        else if (health.State != CustomerState.Offline && Join("customer", name, health.Warnings) is { } warning)
            yield return warning;
    }

    private static IEnumerable<ClusterProblem> OfConnections(ClusterView cluster) => cluster.Snapshot.TroubledEndpoints
        .Where(id => cluster.CustomerOf(id) is null && cluster.IsServed(id))
        .Select(id => Join("endpoint", id, cluster.WarningsOf(id)))
        .OfType<ClusterProblem>();

    private static IEnumerable<ClusterProblem> OfClients(ClusterView cluster) =>
        UnknownEndpointRefusals.Merge(cluster.Snapshot.Reports.SelectMany(static report => report.UnknownEndpoints ?? []))
            .Select(static refusals => new ClusterProblem("client", refusals.Client, "warning", refusals.Explain(), refusals.Since));

    // A token that serves a customer's endpoints is listed under that customer.
    private static IEnumerable<ClusterProblem> OfTokens(FleetSnapshot fleet)
    {
        var ofCustomers = fleet.Reports.SelectMany(static report => report.Customers)
            .SelectMany(static customer => customer.TokenAgents ?? [], static (_, agent) => agent.Credential)
            .ToHashSet();
        var tokens = fleet.Reports.SelectMany(static report => report.ExpiringTokens ?? []).Where(token => !ofCustomers.Contains(token.Fingerprint));
        return ExpiringCredential.FirstOfEachHolder(tokens).Select(static token => new ClusterProblem("token", token.Holder, "warning", token.Explain()));
    }

    /// <summary>Merges the warnings of one customer or endpoint into one problem. Returns null if all are mere notices.</summary>
    private static ClusterProblem? Join(string kind, string name, IEnumerable<HealthFinding> all)
    {
        var warnings = all.Where(static warning => warning.Kind.IsProblem).ToList();
        var reason = string.Join(' ', warnings.Select(static warning => warning.Reason));
        return warnings is [var first, ..] ? new(kind, name, "warning", reason, first.Since) : null;
    }

    private static ClusterProblem Of(HealthFinding finding) =>
        new(MetricLabel.Of(finding.Kind.Subject), finding.Name, finding.Kind.ProblemState, finding.Reason, finding.Since);

    private static ClusterProblem Of(EndpointStatus endpoint)
    {
        var since = endpoint.Outage is not { } outage ? endpoint.FailingSince : outage.WasServed ? outage.Since : null;
        return new ClusterProblem("endpoint", endpoint.Id, EndpointStates.NameOf(endpoint.State), endpoint.Reason, since)
        {
            IsNeverSeen = endpoint.Outage is { WasServed: false, LastSeen: null, LastRefusal: null },
        };
    }

    private static ClusterProblem? Of(NodeStatus node, ClusterView cluster)
    {
        var reason = node switch
        {
            { State: "failed" } => "The server stopped responding and was removed from the cluster.",
            { State: "suspect" } => "The server has not responded recently.",
            { State: "starting", Reason: not null } => node.Reason,
            { State: "ready", LinkError: not null } => node.LinkError,
            { State: "ready" } when cluster.Others.Unanswered.Contains(node.Id) =>
                "The server did not report its status, so its traffic and agents are not shown.",
            _ => null,
        };
        return reason is null ? null : new ClusterProblem("node", node.Id, node.State == "ready" ? "silent" : node.State, reason);
    }

    private IEnumerable<ClusterProblem> OfPorts() => ports.Look().Where(static port => port.State == PortState.Failed)
        .Select(static port => new ClusterProblem("port", port.Options.EndpointId, "failed", $"Port {port.Number} cannot be opened: {port.Error}"));
}

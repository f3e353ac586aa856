using Pico.Model;
using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Admin.WorkloadClusters;
using Pico.Server.Cluster;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Node;

namespace Pico.Server.Admin.Fleet.Problems;

/// <summary>
/// Lists the cluster's problems in this order: nodes and files, workload clusters, recent outages, failing endpoints,
/// and customers or endpoints that never connected.
/// </summary>
internal sealed class ProblemFinder(CustomerReporter customers, OwnWorkloadClusters workloadClusters, IPortList ports, ICluster servers, TimeProvider time)
{
    private const int MaxProblems = 10;

    /// <summary>Sums up the cluster. <paramref name="unhealthy"/> are all endpoints that are not healthy.</summary>
    public ClusterSummary Summarize(ClusterView cluster, IReadOnlyList<NodeStatus> nodes, IReadOnlyList<EndpointSnapshot> unhealthy)
    {
        var verdicts = cluster.Catalog.Customers.All.Select(customer => (customer.Name, Health: customers.Assess(customer, cluster))).ToList();
        var clusterVerdicts = workloadClusters.Assess(cluster.Others);
        var now = time.GetUtcNow();
        var workloads = new WorkloadClusterProblems(clusterVerdicts, cluster.Snapshot);
        var ofEndpoints = unhealthy.Where(endpoint => endpoint.Declaration.Customer is null && !workloads.Explains(endpoint)).Select(Of);
        var ofRoutes = RouteFindings.Assess(cluster.Snapshot).ToLookup(static finding => finding.Kind.Subject);
        List<ClusterProblem> ofServers =
        [
            .. OfServers(nodes, cluster, now),
            .. ClusterHealth.Assess(cluster.Snapshot, now).Select(Of),
            .. OfPorts(),
            .. ofRoutes[FindingSubject.Server].Select(static finding => Of(finding) with { Kind = "node" }),
        ];
        List<ClusterProblem> ofClusters = [.. workloads.List()];
        List<ClusterProblem> others =
        [
            .. verdicts.SelectMany(static each => Of(each.Name, each.Health)),
            .. ofEndpoints,
            .. ofRoutes[FindingSubject.Endpoint].Select(Of),
            .. OfConnections(cluster),
            .. OfClients(cluster),
            .. OfTokens(cluster.Snapshot),
        ];
        var all = ListAsReleased(ofServers, ofClusters, others);
        var unexplained = BalancerProblem.Apply([.. ofServers, .. Order(ofClusters, others)], cluster, verdicts, clusterVerdicts, now);
        var groups = ProblemGroups.Of([.. unexplained]).ToList();
        var offline = verdicts.Count(static each => each.Health.State == CustomerState.Offline);
        var degraded = verdicts.Count(static each => each.Health.State == CustomerState.Degraded);
        return new ClusterSummary(verdicts.Count, offline, degraded, cluster.Outages.Count, all.Count, [.. all.Take(MaxProblems)])
        {
            ProblemGroups = [.. groups.Take(MaxProblems)],
            ProblemGroupCount = groups.Count,
            CustomersWithOldAgents = verdicts.Count(static each => each.Health.Warnings.Any(static warning => warning.Cause == HealthCause.OldAgent)),
            WorkloadClusters = workloads.Total,
            WorkloadClustersOffline = workloads.Count(WorkloadClusterState.Offline),
            WorkloadClustersInvalid = workloads.Count(WorkloadClusterState.Invalid),
        };
    }

    private static IEnumerable<ClusterProblem> Order(List<ClusterProblem> ofClusters, List<ClusterProblem> others)
    {
        var byIsWarning = ofClusters.ToLookup(static problem => problem.State == "warning");
        var rest = others.Concat(byIsWarning[true])
            .OrderBy(static problem => problem.IsNeverSeen)
            .ThenBy(static problem => problem.State switch { "offline" => 0, "degraded" => 2, "warning" => 3, _ => 1 })
            .ThenByDescending(static problem => problem.Since)
            .ThenBy(static problem => problem.Name, StringComparer.Ordinal);
        return byIsWarning[false].Concat(rest);
    }

    // The field 'problems' joins only the workload clusters of one state, and what has never connected. Scripts read it.
    private static List<ClusterProblem> ListAsReleased(List<ClusterProblem> ofServers, List<ClusterProblem> ofClusters, List<ClusterProblem> others)
    {
        var clusters = ofClusters.GroupBy(static problem => problem.State).SelectMany(static alike => Condense([.. alike], ProblemGroups.Name));
        var byUnseen = Order([.. clusters], others).ToLookup(static problem => problem.IsNeverSeen);
        var unseen = byUnseen[true].GroupBy(static problem => problem.Kind).SelectMany(static alike => Condense([.. alike], static _ => Outage.NeverSeen));
        return [.. ofServers, .. byUnseen[false], .. unseen];
    }

    private static List<ClusterProblem> Condense(List<ClusterProblem> alike, Func<List<ClusterProblem>, string> explain) =>
        alike.Count <= ProblemGroups.MaxListed
            ? alike
            : [new($"{alike[0].Kind}s", $"{alike.Count} {alike[0].Kind}s", alike[0].State, explain(alike)) { Count = alike.Count }];

    private static IEnumerable<ClusterProblem> Of(string name, CustomerHealth health)
    {
        var isNeverSeen = health is { State: CustomerState.Offline, Cause: HealthCause.NeverSeen };
        var hasLeft = health is { State: CustomerState.Offline, Cause: not (HealthCause.Registering or HealthCause.NotRegistered) };
        var cause = FindingTable.CodeOf(health.Cause);
        if (health.State is CustomerState.Offline or CustomerState.Degraded)
        {
            var since = hasLeft ? health.Since : health.DegradedSince;
            yield return new(SiteId.Customer, name, MetricLabel.Of(health.State), health.Reason, since) { Cause = cause, IsNeverSeen = isNeverSeen };
        }

        if (health.Cause == HealthCause.StillConnected)
            yield return new(SiteId.Customer, name, "warning", $"The customer is suspended. {health.Reason}") { Cause = cause };
        else if (health.State != CustomerState.Offline && Join(SiteId.Customer, name, health.Warnings) is { } warning)
            yield return warning;
    }

    private static IEnumerable<ClusterProblem> OfConnections(ClusterView cluster) => cluster.Snapshot.TroubledEndpoints
        .Where(id => cluster.Catalog.Find(id).Customer is null && cluster.IsServed(id))
        .Select(id => Join("endpoint", id, cluster.WarningsOf(id)))
        .OfType<ClusterProblem>();

    private static IEnumerable<ClusterProblem> OfClients(ClusterView cluster) =>
        UnknownEndpointRefusals.Merge(cluster.Snapshot.Reports.SelectMany(static report => report.UnknownEndpoints))
            .Select(static refusals => new ClusterProblem("client", refusals.Client, "warning", refusals.Explain(), refusals.Since));

    // A token that serves a customer's endpoints is listed under that customer.
    private static IEnumerable<ClusterProblem> OfTokens(FleetSnapshot fleet)
    {
        var ofCustomers = fleet.Reports.SelectMany(static report => report.Customers)
            .SelectMany(static customer => customer.TokenAgents ?? [], static (_, agent) => agent.Credential)
            .ToHashSet();
        var tokens = fleet.Reports.SelectMany(static report => report.ExpiringTokens).Where(token => !ofCustomers.Contains(token.Fingerprint));
        return ExpiringCredential.FirstOfEachHolder(tokens).Select(static token => new ClusterProblem("token", token.Holder, "warning", token.Explain()));
    }

    /// <summary>Merges the warnings of one customer or endpoint into one problem. Returns null if all are mere notices.</summary>
    private static ClusterProblem? Join(string kind, string name, IEnumerable<HealthFinding> all)
    {
        var warnings = all.Where(static warning => warning.Kind.IsProblem).ToList();
        var reason = string.Join(' ', warnings.Select(static warning => warning.Reason));
        // Cut connections follow from any outage, and must not make a lasting warning vanish in their group.
        var lasting = warnings.Find(static warning => warning.Kind.Subject != FindingSubject.Connections);
        return warnings is [var first, ..] ? new(kind, name, "warning", reason, first.Since) { Cause = (lasting ?? first).Kind.Code } : null;
    }

    private static ClusterProblem Of(HealthFinding finding) =>
        new(MetricLabel.Of(finding.Kind.Subject), finding.Name, finding.Kind.ProblemState, finding.Reason, finding.Since) { Cause = finding.Kind.Code };

    private static ClusterProblem Of(EndpointSnapshot endpoint)
    {
        var health = endpoint.Health;
        return new ClusterProblem("endpoint", endpoint.Id, EndpointStates.NameOf(health.State), health.Reason, endpoint.UnhealthySince)
        {
            Cause = FindingTable.CodeOf(health.Cause),
            IsNeverSeen = endpoint.Outage is { WasServed: false, LastSeen: null, LastRefusal: null },
        };
    }

    private ClusterProblem? Of(NodeStatus node, ClusterView cluster)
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
        if (reason is null)
            return null;
        var latest = servers.Others.Where(other => other.Member.Life.NodeId == node.Id).OrderBy(static other => other.Member.Life.Start).LastOrDefault();
        return new ClusterProblem("node", node.Id, node.State == "ready" ? "silent" : node.State, reason, latest.SilentSince);
    }

    private static ClusterProblem Of(MissingServer server, DateTimeOffset now)
    {
        var kind = FindingTable.Of(HealthCause.ServerNotJoined);
        return new("node", server.Name, kind.ProblemState, server.Explain(), now - server.MissingFor) { Cause = kind.Code };
    }

    // A missing server may also be listed as failed. It is one problem, and that its pod still gets traffic matters more.
    private IEnumerable<ClusterProblem> OfServers(IReadOnlyList<NodeStatus> nodes, ClusterView cluster, DateTimeOffset now)
    {
        var missing = servers.Missing;
        var known = nodes.Where(node => !missing.Any(server => server.Name == node.Id)).Select(node => Of(node, cluster)).OfType<ClusterProblem>();
        return missing.Select(server => Of(server, now)).Concat(known);
    }

    private IEnumerable<ClusterProblem> OfPorts() => ports.Look().Where(static port => port.State == PortState.Failed)
        .Select(static port => new ClusterProblem("port", port.Options.EndpointId, "failed", $"Port {port.Number} cannot be opened: {port.Error}"));
}

using Pico.Model;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.WorkloadClusters;
using Pico.Server.Node;

namespace Pico.Server.Admin.Fleet.Problems;

/// <summary>Puts one problem about the agents' load balancer in the place of all that follow from its failure.</summary>
internal static class BalancerProblem
{
    private static readonly HashSet<string?> Consequences =
    [
        .. ((HealthCause[])[HealthCause.Departed, HealthCause.Unresponsive, HealthCause.RequestsFail, HealthCause.ConnectionsCut]).Select(FindingTable.CodeOf),
    ];

    /// <summary>Returns <paramref name="problems"/> unchanged unless there is a <see cref="BalancerOutage"/>.</summary>
    public static IEnumerable<ClusterProblem> Apply(
        IEnumerable<ClusterProblem> problems, ClusterView view, IEnumerable<(string Name, CustomerHealth Health)> customers,
        IReadOnlyList<WorkloadClusterVerdict> clusters, DateTimeOffset now)
    {
        var departures = OfCustomers(view, customers).Concat(OfClusters(clusters, now)).Concat(OfOtherAgents(view, clusters));
        if (BalancerOutage.Find(view.Snapshot, departures) is not { } outage)
            return problems;
        var kind = FindingTable.Of(HealthCause.BalancerFailed);
        var row = new ClusterProblem(MetricLabel.Of(kind.Subject), "load balancer or network", kind.ProblemState, outage.Explain(), outage.Since)
        {
            Cause = kind.Code,
            Count = outage.Count,
        };
        // Other agents often fail together for another reason, such as their machine, and only their own rows name their endpoints.
        if (!outage.HasCustomerOrCluster)
            return problems.Prepend(row);
        return problems.Where(problem => !Consequences.Contains(problem.Cause) || !IsCutOff(problem, outage, view)).Prepend(row);
    }

    private static bool IsCutOff(ClusterProblem problem, BalancerOutage outage, ClusterView view)
    {
        if (outage.Includes(new SiteId(problem.Kind, problem.Name)))
            return true;
        return problem.Kind switch
        {
            "endpoint" => outage.Includes(problem.Name, view.OutageOf(problem.Name)),
            // An agent with a token can serve a customer's endpoints.
            SiteId.Customer => view.Catalog.IdsOfCustomer(problem.Name).Any(id => outage.Includes(id, view.OutageOf(id))),
            _ => false,
        };
    }

    // A server that dies reports no departure, so the last known one may belong to an earlier outage.
    private static bool IsCurrent(Departure departure, DateTimeOffset offlineSince) => offlineSince - departure.At <= Outage.Slack;

    private static IEnumerable<(SiteId, Departure)> OfCustomers(ClusterView view, IEnumerable<(string Name, CustomerHealth Health)> customers) =>
        from customer in customers
        where customer.Health is { State: CustomerState.Offline, Cause: HealthCause.Departed }
        let departure = view.Snapshot.PresenceOf(customer.Name).LastSeen
        where departure is not null && IsCurrent(departure, customer.Health.Since ?? departure.At)
        select (new SiteId(SiteId.Customer, customer.Name), departure);

    // A cluster whose tunnels have ended still counts as connected for a while.
    private static IEnumerable<(SiteId, Departure)> OfClusters(IReadOnlyList<WorkloadClusterVerdict> clusters, DateTimeOffset now) =>
        from cluster in clusters
        where cluster is { Report.ConnectedSince: null, Health.Cause: HealthCause.None or HealthCause.Departed }
        let departure = cluster.Report.LastSeen
        let connection = cluster.Health.Connection
        where departure is not null && IsCurrent(departure, connection.IsConnected ? now : connection.Since ?? now)
        select (new SiteId(SiteId.Cluster, cluster.Name), departure);

    private static IEnumerable<(SiteId, Departure)> OfOtherAgents(ClusterView view, IReadOnlyList<WorkloadClusterVerdict> clusters)
    {
        var names = clusters.Select(static cluster => cluster.Name).ToHashSet();
        return
            from outage in view.Outages
            let departure = outage.LastSeen
            where departure is not null && !names.Contains(departure.Cluster ?? "") && !HasLostOwnAgent(view, outage.Id)
            select (new SiteId(SiteId.Agent, departure.Agent), departure);
    }

    private static bool HasLostOwnAgent(ClusterView view, string endpointId) =>
        view.Catalog.Find(endpointId).Customer is { } customer && view.Snapshot.PresenceOf(customer).LastSeen is not null;
}

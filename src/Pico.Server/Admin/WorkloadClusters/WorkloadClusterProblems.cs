using Pico.Model;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.Status;
using Pico.Server.Node;

namespace Pico.Server.Admin.WorkloadClusters;

/// <summary>The workload clusters' part of one overview.</summary>
internal sealed class WorkloadClusterProblems
{
    private readonly IReadOnlyList<WorkloadClusterVerdict> _verdicts;
    private readonly HashSet<string> _connected;
    private readonly HashSet<string> _disconnected;
    private readonly HashSet<string> _unresponsiveEndpoints;
    private readonly HashSet<string> _servedEndpoints;

    public WorkloadClusterProblems(IReadOnlyList<WorkloadClusterVerdict> verdicts, FleetSnapshot fleet)
    {
        _verdicts = verdicts;
        _connected = [.. verdicts.Where(static each => each.Health.Connection.IsConnected).Select(static each => each.Name)];
        _disconnected = [.. verdicts.Where(static each => each.Health.Connection is { IsConnected: false, Since: not null }).Select(static each => each.Name)];
        var agents = fleet.Reports.SelectMany(static report => report.WorkloadAgents).ToList();
        _unresponsiveEndpoints = [.. agents.Where(part => _disconnected.Contains(part.Name)).SelectMany(static part => part.UnresponsiveEndpoints)];
        _servedEndpoints = [.. agents.SelectMany(static part => part.Endpoints)];
    }

    public int Total => _verdicts.Count;

    /// <summary>How many clusters in <paramref name="state"/> are a problem.</summary>
    public int Count(WorkloadClusterState state) => _verdicts.Count(verdict => verdict.Health.IsProblem && verdict.Health.State == state);

    /// <summary>True if the endpoint is unhealthy only because a cluster is down, and so is no problem of its own.</summary>
    public bool Explains(EndpointSnapshot endpoint)
    {
        if (endpoint is { Outage: not null, Declaration.Item: { } item })
            return !_connected.Contains(item.Cluster);
        if (endpoint.Outage?.LastSeen?.Cluster is { } cluster)
            return _disconnected.Contains(cluster);
        // An endpoint that another cluster still serves is degraded for as long as the servers keep the silent tunnels.
        var hasFailedOver = endpoint is { State: EndpointState.Degraded, Traffic.ErrorsPerSecond: 0 };
        return _unresponsiveEndpoints.Contains(endpoint.Id) && (hasFailedOver || !_servedEndpoints.Contains(endpoint.Id));
    }

    /// <summary>The problems by state, the latest first.</summary>
    public IEnumerable<ClusterProblem> List() => _verdicts.Select(Describe).OfType<ClusterProblem>()
        .OrderByDescending(static problem => problem.Since)
        .GroupBy(static problem => problem.State)
        .SelectMany(static alike => alike);

    private static ClusterProblem? Describe(WorkloadClusterVerdict verdict)
    {
        var (report, health) = verdict;
        var fault = health.Cause == HealthCause.InvalidRecord ? report.Setup.FindSuspensionGap() ?? report.Setup.Fault : null;
        var cause = fault?.FindKind()?.Code ?? FindingTable.CodeOf(health.Cause);
        var problem = new ClusterProblem(SiteId.Cluster, verdict.Name, "warning", Reason: null) { Cause = cause };
        if (health.IsProblem)
            return problem with { State = MetricLabel.Of(health.State), Reason = health.Reason, Since = health.Since };
        if (health.Cause == HealthCause.StillConnected)
            return problem with { Reason = $"The cluster is suspended. {health.Reason}" };
        return !report.Setup.IsSuspended && report.FindWarning() is { } warning
            ? problem with { Reason = warning.Message, Cause = warning.FindKind()?.Code }
            : null;
    }
}

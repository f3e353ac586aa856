using Pico.Model;
using Pico.Server.Admin.Status;
using Pico.Server.Node;

namespace Pico.Server.Admin.Fleet;

/// <summary>The workload clusters' part of one overview.</summary>
internal sealed class WorkloadClusterProblems
{
    /// <summary>Above this count, clusters in the same state are one problem, so that they do not hide the others.</summary>
    private const int MaxListed = 3;

    private readonly IReadOnlyList<WorkloadClusterVerdict> _verdicts;
    private readonly HashSet<string> _disconnected;
    private readonly HashSet<string> _unresponsiveEndpoints;

    public WorkloadClusterProblems(IReadOnlyList<WorkloadClusterVerdict> verdicts, FleetSnapshot fleet)
    {
        _verdicts = verdicts;
        _disconnected = [.. verdicts.Where(static each => each.Health.Connection is { IsConnected: false, Since: not null }).Select(static each => each.Name)];
        var agents = fleet.Reports.SelectMany(static report => report.WorkloadAgents ?? []).ToList();
        _unresponsiveEndpoints = [.. agents.Where(part => _disconnected.Contains(part.Name)).SelectMany(static part => part.UnresponsiveEndpoints)];
        _unresponsiveEndpoints.ExceptWith(agents.SelectMany(static part => part.Endpoints));
    }

    public int Total => _verdicts.Count;

    /// <summary>How many clusters in <paramref name="state"/> are a problem.</summary>
    public int Count(WorkloadClusterState state) => _verdicts.Count(verdict => verdict.Health.IsProblem && verdict.Health.State == state);

    /// <summary>True if the endpoint is down because its cluster is, and so is no problem of its own.</summary>
    public bool Explains(EndpointView endpoint) =>
        endpoint.Outage?.LastSeen?.Cluster is { } cluster ? _disconnected.Contains(cluster) : _unresponsiveEndpoints.Contains(endpoint.Id);

    /// <summary>The problems, the latest first.</summary>
    public IEnumerable<ClusterProblem> List() => _verdicts.Select(Describe).OfType<ClusterProblem>()
        .OrderByDescending(static problem => problem.Since)
        .GroupBy(static problem => problem.State)
        .SelectMany(Condense);

    private static ClusterProblem? Describe(WorkloadClusterVerdict verdict) => verdict switch
    {
        { Health: { IsProblem: true } health } => new("cluster", verdict.Name, MetricLabel.Of(health.State), health.Reason, health.Since),
        { Health.Cause: HealthCause.StillConnected } => new("cluster", verdict.Name, "warning", $"The cluster is suspended. {verdict.Health.Reason}"),
        { Report.Setup: { IsSuspended: false, Warning: { } warning } } => new("cluster", verdict.Name, "warning", warning.Message),
        _ => null,
    };

    private static IEnumerable<ClusterProblem> Condense(IGrouping<string, ClusterProblem> alike)
    {
        var count = alike.Count();
        if (count <= MaxListed)
            return alike;
        var names = string.Join(", ", alike.Take(MaxListed).Select(static problem => problem.Name));
        return [new("clusters", $"{count} clusters", alike.Key, $"{names} and {count - MaxListed} more.")];
    }
}

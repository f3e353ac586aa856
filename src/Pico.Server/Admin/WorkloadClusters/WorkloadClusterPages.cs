using Pico.Model;
using Pico.Server.Admin.Api;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Node;

namespace Pico.Server.Admin.WorkloadClusters;

/// <summary>Pages of the workload clusters: problems first, the latest on top, and then the others by name.</summary>
internal sealed class WorkloadClusterPages(OwnWorkloadClusters clusters)
{
    private const string Sort = "cluster";
    private const int EndpointsInList = 20;

    /// <summary>The supported query parameters.</summary>
    public static IReadOnlyList<AdminParameter> Parameters { get; } =
        [AdminParameter.Search, AdminParameter.WorkloadClusterState, AdminParameter.Limit, AdminParameter.Continue];

    public StatusPage<WorkloadClusterStatus> List(AdminQuery query, ClusterView view)
    {
        var search = query.Text(AdminParameter.Search) ?? "";
        var state = query.Choice(AdminParameter.WorkloadClusterState);
        var after = query.Cursor(Sort, "The continue token is not valid for a list of workload clusters.");

        var all = clusters.Assess(view.Others);
        var agents = view.Snapshot.Reports.SelectMany(static report => report.WorkloadAgents).ToLookup(static part => part.Name);
        var matching = all.Where(verdict => HasState(verdict.Health, state) && HasText(verdict, agents[verdict.Name], search)).ToList();
        var selection = new PageSelection<WorkloadClusterVerdict>(query.Limit(), after);
        foreach (var verdict in matching)
            selection.Add(RankOf(verdict), verdict.Name, verdict);

        var (page, next) = selection.Take(Sort);
        return new([.. page.Select(verdict => Describe(verdict, [.. agents[verdict.Name]]))], all.Count, next?.ToString())
        {
            Matching = matching.Count,
            Unanswered = view.Others.Unanswered,
        };
    }

    // "cluster=NAME" selects one cluster, as it does in the lists of agents and tunnels.
    private static bool HasText(WorkloadClusterVerdict verdict, IEnumerable<WorkloadClusterAgents> parts, string search) =>
        search.Equals($"cluster={verdict.Name}", StringComparison.OrdinalIgnoreCase)
        || TextSearch.Finds(search, verdict.Name, LastSeenOf(verdict.Report)?.Software)
        || TextSearch.Finds(search, parts.SelectMany(static part => part.Endpoints.Concat(part.Software)));

    private static Departure? LastSeenOf(WorkloadClusterReport report) => report.ConnectedSince is null ? report.LastSeen : null;

    private static bool HasState(WorkloadClusterHealth health, string? state) =>
        state is null || state == MetricLabel.Of(health.State) || (state == AdminParameter.Unhealthy && health.IsProblem);

    private static double RankOf(WorkloadClusterVerdict verdict) => verdict switch
    {
        { Health.State: WorkloadClusterState.Invalid } => 3,
        { Health.IsProblem: true } => 2 + PageSelection.Recency(verdict.Health.Since),
        { Health.Cause: HealthCause.StillConnected } => 1,
        _ => verdict.Report.FindWarning() is null ? 0 : 1,
    };

    // All findings that the reason does not have already.
    private static string? WarningOf(WorkloadClusterVerdict verdict)
    {
        var (setup, reason) = (verdict.Report.Setup, verdict.Health.Reason ?? "");
        WorkloadClusterFinding?[] findings = [setup.Fault, verdict.Report.FindWarning(), setup.Waiting];
        var messages = findings.Select(static finding => finding?.Message ?? "").Where(message => !reason.Contains(message, StringComparison.Ordinal));
        return string.Join(' ', messages) is { Length: > 0 } warning ? warning : null;
    }

    private static WorkloadClusterStatus Describe(WorkloadClusterVerdict verdict, List<WorkloadClusterAgents> parts)
    {
        var (report, health) = verdict;
        var lastSeen = LastSeenOf(report);
        var endpoints = parts.SelectMany(static part => part.Endpoints).Distinct().Order(StringComparer.Ordinal).ToList();
        return new()
        {
            Name = verdict.Name,
            Source = report.Setup.IsResource ? "PicoWorkloadCluster" : "upstream.auth.issuers",
            State = MetricLabel.Of(health.State),
            IsProblem = health.IsProblem,
            Cause = FindingTable.CodeOf(health.Cause),
            Reason = health.Reason,
            Warning = WarningOf(verdict),
            Since = health.Since,
            Agents = parts.SelectMany(static part => part.Agents).Distinct().Count(),
            EndpointCount = endpoints.Count,
            Endpoints = [.. endpoints.Take(EndpointsInList)],
            Software = lastSeen is null ? AgentVersions.Order(parts.SelectMany(static part => part.Software)) : [lastSeen.Software],
            LastSeen = lastSeen,
        };
    }
}

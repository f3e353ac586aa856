using System.Diagnostics.Metrics;
using Pico.Model;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.WorkloadClusters;
using Pico.Server.Node;

namespace Pico.Server.Admin.Metrics;

/// <summary>
/// The workload clusters' states. Routes do not tell which cluster serves them, so a scrape queries the other servers, unless there is no such cluster.
/// </summary>
internal sealed class WorkloadClusterMetrics
{
    private readonly OwnWorkloadClusters _clusters;
    private readonly PeerReports _peers;
    private readonly NodeLifecycle _lifecycle;
    private volatile (string Cluster, string State)[] _states = [];
    private volatile HashSet<string> _connected = [];
    private volatile string[] _refused = [];

    public WorkloadClusterMetrics(IMeterFactory meters, OwnWorkloadClusters clusters, PeerReports peers, NodeLifecycle lifecycle)
    {
        (_clusters, _peers, _lifecycle) = (clusters, peers, lifecycle);
        ServerMeter.Of(meters).CreateObservableGauge(
            SeriesLimits.PerWorkloadCluster, Measure, null, "1 for each workload cluster's current state. Each ready server reports all clusters.");
        ServerMeter.Of(meters).CreateObservableGauge(
            SeriesLimits.PerRefusedRenewal, MeasureRefused, null,
            "1 while the servers refuse the renewed token of a workload cluster's agent, whose tunnel is still open. Each ready server reports all clusters.");
    }

    /// <summary>Judges the clusters for a scrape. <see cref="PeerSurvey"/> bounds the wait for a slow server.</summary>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        // A server that has not joined the others would report their clusters as offline.
        var verdicts = _clusters.Exist && _lifecycle.IsReady ? _clusters.Assess(await _peers.WorkloadClustersAsync(cancellationToken)) : [];
        _states = [.. verdicts.Select(static verdict => (verdict.Name, StateOf(verdict.Health)))];
        _connected = [.. verdicts.Where(static verdict => verdict.Health.Connection.IsConnected).Select(static verdict => verdict.Name)];
        _refused = [.. verdicts.Where(static verdict => verdict.Report.RefusedRenewal is not null).Select(static verdict => verdict.Name)];
    }

    /// <summary>True if the cluster was connected at the last <see cref="RefreshAsync"/>.</summary>
    public bool IsConnected(string cluster) => _connected.Contains(cluster);

    private static string StateOf(WorkloadClusterHealth health) =>
        health is { State: WorkloadClusterState.Offline, IsProblem: false } ? "pending" : MetricLabel.Of(health.State);

    private IEnumerable<Measurement<int>> Measure() =>
        _states.Select(static each => new Measurement<int>(1, new("workload_cluster", each.Cluster), new("state", each.State)));

    private IEnumerable<Measurement<int>> MeasureRefused() =>
        _refused.Select(static cluster => new Measurement<int>(1, new KeyValuePair<string, object?>("workload_cluster", cluster)));
}

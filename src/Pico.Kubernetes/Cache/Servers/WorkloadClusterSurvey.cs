using Pico.Model;

namespace Pico.Kubernetes.Cache.Servers;

/// <summary>What the controller has observed of one PicoWorkloadCluster.</summary>
/// <param name="Report">The merged reports of all servers that respond.</param>
/// <param name="ObservedSince">Since when the controller has had such reports without a gap.</param>
/// <param name="LastConnectedAt">When they last stopped showing a responsive tunnel; null if they never have.</param>
internal sealed record WorkloadClusterObservation(WorkloadClusterReport Report, DateTimeOffset ObservedSince, DateTimeOffset? LastConnectedAt);

/// <summary>Merges the servers' reports on PicoWorkloadClusters. One thread writes; any may read.</summary>
internal sealed class WorkloadClusterSurvey(TimeProvider time)
{
    // Refused agents retry in turn, and each reason can name another token's times. Without a pause, each retry would rewrite the status.
    private static readonly TimeSpan BetweenRefusals = TimeSpan.FromMinutes(5);

    // Keyed by UID, so that a recreated resource inherits nothing from its predecessor.
    private volatile Dictionary<string, WorkloadClusterObservation> _observations = [];

    /// <summary>Raised with the name of a resource whose observation has changed.</summary>
    public event Action<string>? Changed;

    /// <summary>Returns the observation of the resource with this UID, or null if no server reports it.</summary>
    public WorkloadClusterObservation? Of(string uid) => _observations.GetValueOrDefault(uid);

    /// <summary>Replaces all observations with the latest reports of all servers.</summary>
    public void Note(IEnumerable<WorkloadClusterReport> reports)
    {
        var before = _observations;
        var after = reports.Where(report => report.Setup.Uid is not null)
            .GroupBy(report => report.Setup.Uid!)
            .ToDictionary(parts => parts.Key, parts => Observe(before.GetValueOrDefault(parts.Key), WorkloadClusterReport.Merge([.. parts])));
        _observations = after;
        var changed = after.Where(pair => pair.Value != before.GetValueOrDefault(pair.Key));
        var removed = before.Where(pair => !after.ContainsKey(pair.Key));
        foreach (var (_, observation) in changed.Concat(removed))
            Changed?.Invoke(observation.Report.Setup.Name);
    }

    private static bool IsOnlyARetry(WorkloadClusterObservation before, WorkloadClusterReport report)
    {
        if (before.Report.LastRefusal is not { } known || known.At < before.LastConnectedAt)
            return false;
        return report.LastRefusal?.At - known.At < BetweenRefusals && before.Report == report with { LastRefusal = known };
    }

    private WorkloadClusterObservation Observe(WorkloadClusterObservation? before, WorkloadClusterReport report)
    {
        if (before is null)
            return new(report, time.GetUtcNow(), LastConnectedAt: null);
        if (IsOnlyARetry(before, report))
            return before;
        var hasLostLastTunnel = before.Report.ConnectedSince is not null && report.ConnectedSince is null;
        return new(report, before.ObservedSince, hasLostLastTunnel ? time.GetUtcNow() : before.LastConnectedAt);
    }
}

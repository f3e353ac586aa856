using System.Collections.Concurrent;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Cache.Servers;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Model;

namespace Pico.Kubernetes.WorkloadClusters;

/// <summary>
/// Reconciles one PicoWorkloadCluster: (1) check that this release serves it, (2) judge the servers' reports, (3) write the status if it differs,
/// (4) record Events for state changes. The servers read the resource themselves, so they admit and disconnect agents without the controller.
/// </summary>
internal sealed class WorkloadClusterReconciler(KubeClient client, ClusterView view, EventRecorder events, TimeProvider time)
{
    private const string ServersUnreachable = "ServersUnreachable";
    private const string NotRead = "No server has read this version of the resource. Check that the servers are upgraded, "
        + "and that they may list and watch picoworkloadclusters.";

    private const string StatusDisabled = "The controller does not query the servers, so use 'pico status clusters'. "
        + "For a status here, set server.servicePorts. For any effect, the servers need cluster.kubernetesDiscovery or auth.serviceAccounts.enabled.";

    private static readonly TimeSpan UntilCached = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = WorkloadClusterFacts.OfflineAfter;

    // The previous leader would have recorded an outage older than this, so such a departure was probably not the last agent's.
    private static readonly TimeSpan LongestHandover = TimeSpan.FromMinutes(10);

    // Since when each resource has lacked a usable report. Restarts and edits cause short gaps, which must change no condition.
    private readonly ConcurrentDictionary<ObjectKey, long> _unknownSince = new();

    /// <summary>Reconciles the resource. Returns the delay before the next run, or null if none is needed.</summary>
    public async Task<TimeSpan?> ReconcileAsync(ObjectKey key, CancellationToken cancellationToken)
    {
        if (view.WorkloadClusters.Get(key) is not { } cluster || view.Releases.OwnerOfRemote(key.Namespace, cluster.Status?.Release) != view.Releases.Own)
        {
            _unknownSince.TryRemove(key, out _);
            return null;
        }

        var (status, requeueAfter) = FindObstacle(cluster) is { } unserved ? new(unserved) : Evaluate(cluster);
        if (status is null)
            return requeueAfter;
        status.Release = key.Namespace == view.Claims.Home ? view.Releases.Own : null;
        try
        {
            if (await WriteAsync(client, cluster, status, cancellationToken)) // 3.
                RecordEvents(cluster, status);
            return requeueAfter;
        }
        catch (KubeApiException e) when (e.IsConflict || e.IsMissingObject)
        {
            return UntilCached;
        }
    }

    /// <summary>Writes the status unless the resource has it already. True if it has written.</summary>
    public static async Task<bool> WriteAsync(
        KubeClient client, PicoWorkloadCluster cluster, PicoWorkloadClusterStatus status, CancellationToken cancellationToken)
    {
        if (RemoteObjects.StatusPatch(cluster.Metadata, cluster.Status ?? new(), status) is not { } patch)
            return false;
        await client.MergeAsync(ResourceTypes.PicoWorkloadClusters, cluster.Key, "status", patch, cancellationToken);
        return true;
    }

    private static WorkloadClusterFacts FactsOf(PicoWorkloadCluster cluster, WorkloadClusterObservation observation)
    {
        // The tunnels may have vanished with their server before this controller began to lead. Then nobody knows when, so the outage counts from there.
        var stored = cluster.Stored;
        var departedAt = observation.Report.LastSeen?.At;
        var isExplained = departedAt >= stored?.Since && departedAt >= observation.ObservedSince - LongestHandover;
        var hasVanished = stored is { IsConnected: true } && !isExplained;
        return new(observation.Report) { Stored = stored, LastConnectedAt = observation.LastConnectedAt ?? (hasVanished ? observation.ObservedSince : null) };
    }

    // 1.
    private PicoWorkloadClusterStatus? FindObstacle(PicoWorkloadCluster cluster)
    {
        var conditions = new WorkloadClusterConditions(cluster, time.GetUtcNow());
        if (!view.Remote.HasServers)
            return conditions.Unserved(Verdict.NoServers);
        if (cluster.Key.Namespace != view.Claims.Home)
        {
            var message = $"A PicoWorkloadCluster takes effect only in Pico's own namespace ({view.Claims.Home}): create it there.";
            return conditions.Unserved(new(false, "WrongNamespace", message));
        }

        if (!view.Remote.IsEnabled)
            return conditions.Unknown(nameof(StatusDisabled), StatusDisabled);
        return view.Remote.Obstacle is { } obstacle ? conditions.Unknown(ServersUnreachable, obstacle.Message) : null;
    }

    // 2.
    private Outcome Evaluate(PicoWorkloadCluster cluster)
    {
        var survey = view.Remote.Survey;
        if (survey.State is not { } servers)
            return new(Status: null, UntilCached);
        if (!servers.IsReachable)
            return AwaitReport(cluster, ServersUnreachable, servers.Obstacle);
        if (survey.WorkloadClusters.Of(cluster.Metadata.Uid) is not { } observation || observation.Report.Setup.Generation != cluster.Metadata.Generation)
            return AwaitReport(cluster, nameof(NotRead), NotRead);

        var now = time.GetUtcNow();
        var setup = observation.Report.Setup;
        var health = FactsOf(cluster, observation).Assess(now);
        var goesOffline = !health.Connection.IsConnected && !setup.IsSuspended && cluster.Status?.Connection is { Status: not "False" };
        // The cluster's tunnels may be at a server that does not respond.
        if (goesOffline && servers.Range is null)
            return AwaitReport(cluster, ServersUnreachable, servers.Obstacle);
        _unknownSince.TryRemove(cluster.Key, out _);

        // The first reports can lack a draining server, and agents need time to reconnect to new servers.
        var untilSettled = observation.ObservedSince + Patience - now;
        return goesOffline && untilSettled > TimeSpan.Zero
            ? new(Status: null, untilSettled)
            : new(new WorkloadClusterConditions(cluster, now).Evaluated(observation.Report, health), health.ChangesAt - now);
    }

    private Outcome AwaitReport(PicoWorkloadCluster cluster, string reason, string message)
    {
        var left = Patience - time.GetElapsedTime(_unknownSince.GetOrAdd(cluster.Key, time.GetTimestamp()));
        return left > TimeSpan.Zero ? new(Status: null, left) : new(new WorkloadClusterConditions(cluster, time.GetUtcNow()).Unknown(reason, message));
    }

    // 4. Clusters come by the thousand, so a new one gets no Event until an agent connects or something is wrong.
    private void RecordEvents(PicoWorkloadCluster cluster, PicoWorkloadClusterStatus status)
    {
        var target = EventTarget.Of(cluster);
        var before = cluster.Status;
        if (status.Find(StatusWriter.Accepted) is { Status: "False" } refusal && refusal.Message != before?.Find(refusal.Type)?.Message)
            events.Warning(target, refusal.Reason, refusal.Message);
        if (status.Find(PicoWorkloadClusterStatus.Warning) is { } warning && warning.Message != before?.Find(warning.Type)?.Message)
            events.Warning(target, warning.Reason, warning.Message);

        var wasOffline = before?.Connection is null or { Status: "False" };
        if (wasOffline && status.Connection is { Status: "True" } connected)
            events.Normal(target, connected.Type, connected.Message);
        else if (!wasOffline && status.Connection is { Reason: PicoWorkloadClusterStatus.NotConnected } lost)
            events.Warning(target, "Disconnected", lost.Message);
    }

    /// <summary>The status to write, or null to keep the current one, and when to reconcile again.</summary>
    private readonly record struct Outcome(PicoWorkloadClusterStatus? Status, TimeSpan? RequeueAfter = null);
}

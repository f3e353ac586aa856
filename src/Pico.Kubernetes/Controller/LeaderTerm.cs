using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Auditing;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Customers;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Endpoints.ServiceAgents;
using Pico.Kubernetes.Endpoints.Sidecars;
using Pico.Kubernetes.Injector.Certificates;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.RemoteEndpoints;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Kubernetes.Watching;
using Pico.Kubernetes.WorkloadClusters;

namespace Pico.Kubernetes.Controller;

/// <summary>
/// The work of one term as leader, made anew for each, so that nothing of an older term acts: (1) informers; (2) when they know everything, workers; (3) all
/// of it looked at again from time to time; and the webhook's certificate and the gossip key beside it.
/// </summary>
internal sealed partial class LeaderTerm(
    KubeClient client, ControllerOptions options, string identity, ControllerMetrics metrics, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan LookAgain = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan UntilKnown = TimeSpan.FromSeconds(2);

    /// <summary>Works until <paramref name="lost"/>. If one of its loops fails, it ends the others and throws, so that a new term begins.</summary>
    public async Task RunAsync(ReleaseDirectory releases, CancellationToken lost)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(lost);
        var stop = over.Token;
        // Traffic follows a pod's readiness, so pods have a lane of their own.
        using var queue = new WorkQueue<WorkItem>(time, lanes: 2, static item => item.Kind == WorkKind.Pod ? 1 : 0);
        var view = new ClusterView(client, options, releases, time, logger);
        var events = new EventRecorder(client, identity, metrics, time, logger);
        var leftovers = new LeftoverAgents(client, view, logger);
        var gateways = new GatewayReconciler(client, view, leftovers, options.Agent, time, logger);
        var endpoints = new EndpointReconciler(client, view, gateways, events, options, time);
        var remotes = new RemoteReconciler(client, view, new ServiceReconciler(client, view.Remote, releases.Own, logger), events, options, time);
        var customers = new CustomerReconciler(client, view, new CustomerEndpoints(new(client, releases.Own, logger), view), events, time);
        var workloadClusters = new WorkloadClusterReconciler(client, view, events, time);
        using var pods = options.TouchPods ? new PodAnnotator(client, view, events, metrics, time, logger) : null;
        var namespaces = new NamespaceReconciler(client, view, pods, time, logger);
        var pullSecrets = new PullSecretCopier(client, view, options, logger);
        var auditor = new PodAuditor(view, options, events);
        var cluster = new ClusterAuditor(view, auditor, options, events);
        var reporter = new ProblemReporter(client, options, events, metrics, time, logger);
        using var checker = new AgentChecker(view, time, logger);
        using var deletedPods = new DeletedPods(view, time, logger);
        var planner = new WorkPlanner(view, queue);
        planner.AddAudit();
        releases.Changed += planner.AddAll;
        view.Endpoints.Changed += (_, before, after) =>
        {
            if (before is not null && before.Metadata.Uid != after?.Metadata.Uid)
                gateways.Forget(before.Metadata.Uid);
        };
        metrics.QueueDepth = () => queue.Depth;
        metrics.MissedPods = auditor.CountMissed;
        var workers = new Workers<WorkItem>(queue, WorkAsync, (item, wentWell, duration) => metrics.Reconciled(item.Kind, wentWell, duration), time, logger);
        var running = new List<Task> { view.RunAsync(stop), events.RunAsync(stop) }; // 1.
        if (options.Webhook.MakesCertificate)
            running.Add(new CertificateKeeper(client, options.Namespace, options.Webhook, time, logger).RunAsync(stop));
        if (options.GossipKeySecret.Length > 0)
            running.Add(new GossipKeyMaker(client, options, time, logger).RunAsync(stop));
        if (view.Remote.IsEnabled)
            running.Add(new ServerWatcher(view.Remote, time, logger).RunAsync(stop));
        running.Add(WorkWhenSyncedAsync());
        try
        {
            await Loops.WhenAllAsync(over, running);
        }
        finally
        {
            releases.Changed -= planner.AddAll;
            // Whoever leads next tells of these.
            metrics.Problems = [];
            metrics.IsSynced = false;
            metrics.QueueDepth = static () => 0;
            metrics.MissedPods = static () => 0;
        }

        async Task WorkWhenSyncedAsync()
        {
            await view.Synced.WaitAsync(stop);
            metrics.IsSynced = true;
            LogSynced(view.Endpoints.Count, view.Pods.Count);
            var checking = options.CheckAgents ? checker.RunAsync(stop) : Task.CompletedTask;
            var draining = options.CheckAgents ? deletedPods.RunAsync(stop) : Task.CompletedTask;
            var retrying = pods?.RunAsync(stop) ?? Task.CompletedTask;
            var pruner = new IdRegistryPruner(client, view, time, logger);
            var (pruning, handingOver) = (pruner.FollowNamespacesAsync(stop), pruner.FollowCustomersAsync(stop));
            var working = workers.RunAsync(options.Workers, stop);
            await Loops.WhenAllAsync(over, working, LookAgainAsync(planner, stop), checking, draining, retrying, pruning, handingOver); // 2.
        }

        async Task<TimeSpan?> WorkAsync(WorkItem item, CancellationToken token)
        {
            if (!view.Knows(item.Namespace))
                return UntilKnown;
            switch (item.Kind)
            {
                case WorkKind.Endpoint:
                    return await endpoints.ReconcileAsync(item.Key, token);
                case WorkKind.Remote:
                    return await remotes.ReconcileAsync(item.Key, token);
                case WorkKind.Customer:
                    return await customers.ReconcileAsync(item.Key, token);
                case WorkKind.WorkloadCluster:
                    return await workloadClusters.ReconcileAsync(item.Key, token);
                case WorkKind.Namespace:
                    return await namespaces.ReconcileAsync(item.Key.Name, token);
                case WorkKind.PullSecrets:
                    return await pullSecrets.ReconcileAsync(item.Key.Name, token);
                case WorkKind.Leftovers:
                    if (options.ServiceRefs)
                        await leftovers.RemoveAllAsync(item.Key.Name, token);
                    return null;
                case WorkKind.Cluster:
                    await reporter.ReportAsync(cluster.Audit(), token);
                    return null;
                default:
                    auditor.Audit(item.Key);
                    if (pods is null)
                        return null;
                    await pods.WriteReadinessAsync(item.Key, token);
                    await pods.WriteRestrictionAsync(item.Key, token);
                    return null;
            }
        }
    }

    // 3.
    private async Task LookAgainAsync(WorkPlanner planner, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(LookAgain, time);
        while (await timer.WaitForNextTickAsync(stop))
            planner.AddAll(null);
    }

    [LoggerMessage(6531, LogLevel.Information, "Caches are synced: {Endpoints} PicoEndpoints, {Pods} pods that have or request an agent")]
    private partial void LogSynced(int endpoints, int pods);
}

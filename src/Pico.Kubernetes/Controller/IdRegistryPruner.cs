using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Controller;

/// <summary>
/// Frees the endpoint IDs of a namespace that has been missing for a day, which leaves time to create it again or to restore it.
/// Each leader counts that day from its own first look.
/// </summary>
internal sealed partial class IdRegistryPruner(KubeClient client, ClusterView view, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);
    private static readonly TimeSpan Retention = TimeSpan.FromDays(1);

    private Dictionary<string, long> _missingSince = [];

    /// <summary>Works until <paramref name="stop"/>.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var pruning = KubeRetries.Reconciling.Pipeline(time, (e, _) => LogFailed(e.Message));
        using var timer = new PeriodicTimer(Interval, time);
        while (await timer.WaitForNextTickAsync(stop))
            await pruning.ExecuteAsync(PruneAsync, stop);
    }

    /// <summary>Looks once. Does nothing if the controller may not list namespaces.</summary>
    public async ValueTask PruneAsync(CancellationToken stop)
    {
        if (!view.Releases.SeesWebhooks || view.Claims.Record is not { Entries.Count: > 0 } registry)
            return;
        var existing = await client.ListAllAsync(ResourceTypes.Namespaces, new(), stop);
        var missing = registry.Entries.SelectMany(static entry => entry.Namespaces).Except(existing.Select(static item => item.Metadata.Name));
        _missingSince = missing.ToDictionary(name => name, name => _missingSince.GetValueOrDefault(name, time.GetTimestamp()));
        var gone = _missingSince.Where(pair => time.GetElapsedTime(pair.Value) >= Retention).Select(static pair => pair.Key).ToHashSet();
        if (gone.Count == 0)
            return;

        var edit = new IdRegistryEdit(registry);
        edit.RemoveNamespaces(gone);
        await client.MergeAsync(ResourceTypes.ConfigMaps, registry.Key, subresource: null, edit.ToPatch(), stop);
        LogFreed(gone, registry.Key.Name);
    }

    [LoggerMessage(6572, LogLevel.Information, "Removed the deleted namespaces {Namespaces} from the ConfigMap {ConfigMap}, which frees their endpoint IDs")]
    private partial void LogFreed(IEnumerable<string> namespaces, string configMap);

    [LoggerMessage(6573, LogLevel.Warning, "Cannot free the endpoint IDs of deleted namespaces; will retry: {Reason}")]
    private partial void LogFailed(string reason);
}

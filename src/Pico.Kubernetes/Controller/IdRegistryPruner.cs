using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Controller;

/// <summary>
/// Removes two kinds of entries from the <see cref="IdRegistry"/>. Those of a namespace go when it has been missing for a day, which leaves time to create it
/// again or to restore it. That day is stored in the registry, so it outlasts a leader. The entry of an ID that a customer holds goes at once: a backup has
/// no status, so after a restore the entry would take the ID from the customer.
/// </summary>
internal sealed partial class IdRegistryPruner(KubeClient client, ClusterView view, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);
    private static readonly TimeSpan Retention = TimeSpan.FromDays(1);

    /// <summary>Looks for missing namespaces once. Does nothing if the controller may not list them.</summary>
    public async ValueTask PruneAsync(CancellationToken stop)
    {
        if (!view.Releases.SeesWebhooks || view.Claims.Record is not { Entries.Count: > 0 } registry)
            return;
        var existing = await client.ListAllAsync(ResourceTypes.Namespaces, new(), stop);
        var now = client.ServerTime;
        var missingSince = registry.Entries.SelectMany(static entry => entry.Namespaces).Except(existing.Select(static item => item.Metadata.Name))
            .ToDictionary(name => name, name => registry.MissingSince.GetValueOrDefault(name, now));
        var gone = missingSince.Where(pair => now - pair.Value >= Retention).Select(static pair => pair.Key).ToHashSet();

        var edit = new IdRegistryEdit(registry);
        edit.RemoveNamespaces(gone);
        edit.SetMissingSince(missingSince.Where(pair => !gone.Contains(pair.Key)));
        if (edit.IsEmpty)
            return;
        await client.MergeAsync(ResourceTypes.ConfigMaps, registry.Key, subresource: null, edit.ToPatch(), stop);
        if (gone.Count > 0)
            LogFreed(gone, registry.Key.Name);
    }

    /// <summary>Looks for missing namespaces now and every hour, until <paramref name="stop"/>.</summary>
    public async Task FollowNamespacesAsync(CancellationToken stop)
    {
        var pruning = KubeRetries.Reconciling.Pipeline(time, ReportFailure);
        using var timer = new PeriodicTimer(Interval, time);
        do
            await pruning.ExecuteAsync(PruneAsync, stop);
        while (await timer.WaitForNextTickAsync(stop));
    }

    /// <summary>Removes the entries of IDs that customers hold, until <paramref name="stop"/>.</summary>
    public async Task FollowCustomersAsync(CancellationToken stop)
    {
        var removing = KubeRetries.Reconciling.Pipeline(time, ReportFailure);
        var changes = Channel.CreateBounded<string>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
        view.HoldChanged += endpointId => changes.Writer.TryWrite(endpointId);
        while (true)
        {
            await removing.ExecuteAsync(RemoveHeldAsync, stop);
            await changes.Reader.ReadAsync(stop);
        }
    }

    private async ValueTask RemoveHeldAsync(CancellationToken stop)
    {
        if (view.Claims.Record is not { } registry)
            return;
        var held = registry.Entries.Where(entry => view.Claims.IsHeldByCustomer(entry.Id)).ToList();
        if (held.Count == 0)
            return;

        var edit = new IdRegistryEdit(registry);
        held.ForEach(edit.Remove);
        await client.MergeAsync(ResourceTypes.ConfigMaps, registry.Key, subresource: null, edit.ToPatch(), stop);
        LogHandedOver(edit.Removed, registry.Key.Name);
    }

    // After a conflict, the watch brings the newer version for the next try.
    private void ReportFailure(Exception failure, int failures)
    {
        if (failure is not KubeApiException { IsConflict: true })
            LogFailed(failure.Message);
    }

    [LoggerMessage(6572, LogLevel.Information, "Removed the deleted namespaces {Namespaces} from the ConfigMap {ConfigMap}, which frees their endpoint IDs")]
    private partial void LogFreed(IEnumerable<string> namespaces, string configMap);

    [LoggerMessage(6573, LogLevel.Warning, "Cannot remove outdated entries of endpoint IDs; will retry: {Reason}")]
    private partial void LogFailed(string reason);

    [LoggerMessage(6579, LogLevel.Information, "Removed the endpoint IDs {Endpoints} from the ConfigMap {ConfigMap}, because customers hold them")]
    private partial void LogHandedOver(IEnumerable<string> endpoints, string configMap);
}

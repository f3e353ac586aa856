using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;
using Pico.Model;
using Pico.Model.Catalog;
using Pico.Model.WorkloadClusters;

namespace Pico.Kubernetes.Discovery;

/// <summary>Watches one namespace's PicoWorkloadClusters for a server. The last list stays in effect through any failure of the API server.</summary>
public sealed class WorkloadClusterResources : IWorkloadClusterSource
{
    // An API server that has just started can refuse everybody, and returns 404 for custom resources until it has loaded their definitions.
    private const int RefusalsToBelieve = 4;

    private readonly string _home;
    private readonly TimeProvider _time;
    private readonly ObjectStore<Entry> _store = new();
    private readonly Informer<PicoWorkloadCluster, Entry> _informer;
    private readonly TaskCompletionSource _denied = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<bool> _changes = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private bool _isWatching;
    private int _refusals; // in a row; only the informer's loop uses it

    /// <summary>Asks nothing yet.</summary>
    /// <param name="access">The API server connection, which the caller still owns.</param>
    /// <param name="home">The release's namespace.</param>
    /// <param name="loggers">The logger factory.</param>
    /// <param name="time">The clock.</param>
    public WorkloadClusterResources(KubeAccess access, string home, ILoggerFactory loggers, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(access);
        ArgumentNullException.ThrowIfNull(loggers);
        _home = home;
        _time = time;
        _store.Changed += (_, before, after) =>
        {
            if (!ReferenceEquals(before?.Resource, after?.Resource))
                _changes.Writer.TryWrite(true);
        };
        _informer = new(access.Client, ResourceTypes.PicoWorkloadClusters, new(home), Project, _store, time, loggers.CreateLogger("Pico.Kubernetes"), OnFailure)
        {
            Guard = access.Guard,
        };
    }

    /// <inheritdoc/>
    public Task Denied => _denied.Task;

    /// <inheritdoc/>
    public WorkloadClusterConnection? StoredOf(string name) => _store.Get(new(_home, name))?.Stored;

    /// <inheritdoc/>
    /// <remarks>After a failure it can be called again, and goes on with the same watch.</remarks>
    public async Task RunAsync(Action<IReadOnlyCollection<WorkloadClusterResource>> apply, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(apply);
        if (!_isWatching)
            BackgroundTask.Watch(_informer.RunAsync(stop), "watching PicoWorkloadClusters");
        _isWatching = true;
        await _informer.Synced.WaitAsync(stop);
        while (true)
        {
            apply([.. _store.In(_home).Select(static entry => entry.Resource)]);
            await _changes.Reader.ReadAsync(stop);
        }
    }

    // A resource counts as deleted once its deletion has begun, so that a finalizer cannot prolong access.
    private Entry? Project(PicoWorkloadCluster cluster)
    {
        var metadata = cluster.Metadata;
        if (metadata.DeletionTimestamp is not null)
            return null;
        // The generation alone is not enough: after etcd is restored from a backup, the same number can stand for another spec.
        var version = $"{metadata.Uid} {metadata.Generation} {cluster.Spec?.GetRawText()}";
        if (_store.Get(cluster.Key) is { } known && known.Version == version)
            return known with { Stored = cluster.Stored };
        var created = new DateTimeOffset(metadata.CreationTimestamp.GetValueOrDefault().ToUniversalTime());
        var spec = WorkloadClusterSpec.Read(cluster.Spec ?? default);
        return new(version, new(metadata.Name, metadata.Uid, metadata.Generation ?? 0, created, spec), cluster.Stored);
    }

    private void OnFailure(Exception failure)
    {
        var isRefusal = failure is KubeApiException { IsForbidden: true } or KubeApiException { IsNotFound: true };
        _refusals = isRefusal ? _refusals + 1 : 0;
        if (!isRefusal || _store.Count > 0)
            return;
        // Without a resource there is no access to withdraw, so a lingering server need not end its sessions.
        _informer.Guard!.Record(_informer, ResourceTypes.PicoWorkloadClusters.Plural, _time.GetTimestamp());
        if (_refusals >= RefusalsToBelieve && !_informer.Synced.IsCompleted)
            _denied.TrySetResult();
    }

    private sealed record Entry(string Version, WorkloadClusterResource Resource, WorkloadClusterConnection? Stored);
}

using System.Threading.Channels;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;
using Pico.Model.Catalog;

namespace Pico.Kubernetes.Discovery;

/// <summary>
/// Follows and writes the <see cref="IdRegistry"/> for one server. (1) All waiting IDs go into one patch, which carries the resource version, so that one
/// server wins. (2) Only the watch brings a result, also that of the server's own write, so versions never arrive out of order.
/// The last version stays in effect while the API server is away, and if the ConfigMap is deleted. Thread-safe.
/// </summary>
public sealed partial class IdRecorder : IIdRegistry
{
    private const string NoAnswer = "the API server has not responded yet";

    // Lets requests gather, and the other servers have their turn.
    private static readonly TimeSpan AfterWrite = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan AfterConflict = TimeSpan.FromMilliseconds(50);

    // A reservation can become due without any change of the registry. Looking for one costs no request.
    private static readonly TimeSpan ResyncPeriod = TimeSpan.FromSeconds(10);

    private readonly KubeClient _client;
    private readonly ObjectKey _key;
    private readonly EndpointIndex _index;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ObjectStore<IdRegistry> _store = new();
    private readonly Informer<V1ConfigMap, IdRegistry> _informer;
    private readonly IdRequests _requests = new();
    private readonly Channel<bool> _work = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private volatile string _readFailure = NoAnswer;
    private volatile string? _writeFailure;
    private volatile bool _hasWritten;

    internal IdRecorder(KubeClient client, ObjectKey key, EndpointIndex index, TimeProvider time, ILogger logger)
    {
        (_client, _key, _index, _time, _logger) = (client, key, index, time, logger);
        _store.Changed += (_, _, registry) => Note(registry);
        var query = ListQuery.ForName(key.Namespace, key.Name);
        _informer = new(client, ResourceTypes.ConfigMaps, query, static map => new(map), _store, time, logger, e => _readFailure = Explain(e));
    }

    /// <inheritdoc/>
    public event Action<string>? Changed;

    /// <inheritdoc/>
    public string Source => $"ConfigMap {_key.Name}";

    /// <summary>Completes after the first read, also if that finds no ConfigMap.</summary>
    public Task Known => _informer.Synced;

    /// <inheritdoc/>
    public string? Obstacle
    {
        get
        {
            if (!Known.IsCompleted)
                return _readFailure;
            return _store.Get(_key) is null ? $"the ConfigMap {_key} does not exist; install the chart's version of it again" : _writeFailure;
        }
    }

    /// <summary>The registry's name, from that of the release's ConfigMap of revoked tokens; null if that is not named as in the chart.</summary>
    public static string? NameBeside(string revokedConfigMap) => IdRegistry.NameBeside(revokedConfigMap, "-revoked");

    /// <inheritdoc/>
    public string? FindRolloutObstacle()
    {
        if (_hasWritten)
            return null;
        Wake();
        return Obstacle ?? NoAnswer;
    }

    /// <inheritdoc/>
    public IReadOnlyList<string>? NamespacesOf(ReadOnlySpan<char> endpointId) => _index.NamespacesOf(endpointId);

    /// <inheritdoc/>
    public string CommandFor(string endpointId, string namespaceName) => IdRegistry.CommandFor(_key, endpointId, namespaceName);

    /// <inheritdoc/>
    public Task<string?> RecordAsync(string endpointId, string namespaceName)
    {
        if (Obstacle is { } obstacle)
            return Task.FromResult<string?>(obstacle);
        return Add(endpointId, namespaceName, isAdmitted: false)?.Result.Task
            ?? Task.FromResult<string?>($"{IdRequests.MaxPerNamespace} other IDs of the namespace {namespaceName} are waiting");
    }

    /// <inheritdoc/>
    public void RecordAdmitted(string endpointId, string namespaceName) => Add(endpointId, namespaceName, isAdmitted: true);

    /// <inheritdoc/>
    public Task RunAsync(Func<string, bool> isServed, Func<string, string, bool> mayReserve, CancellationToken stop) => Task.WhenAll(
        _informer.RunAsync(stop),
        ProcessLoop.RunAsync("recording endpoint IDs", () => KeepWritingAsync(registry => Plan(registry, isServed, mayReserve), stop), _time, stop));

    /// <summary>Has it look for something to write.</summary>
    internal void Wake() => _work.Writer.TryWrite(true);

    private IdRequest? Add(string endpointId, string @namespace, bool isAdmitted)
    {
        var request = _requests.Add(endpointId.ToLowerInvariant(), @namespace, isAdmitted);
        Wake();
        return request;
    }

    // 2.
    private void Note(IdRegistry? registry)
    {
        if (registry is null)
        {
            LogDeleted($"{_key}");
            return;
        }

        foreach (var endpointId in _index.NoteRecord(registry))
            Changed?.Invoke(endpointId);
        _requests.Settle(registry);
        Wake();
    }

    private async Task KeepWritingAsync(Func<IdRegistry, IdRegistryEdit> plan, CancellationToken stop)
    {
        await using var timer = _time.CreateTimer(_ => Wake(), null, ResyncPeriod, ResyncPeriod);
        var writing = KubeRetries.Confirming.Pipeline(_time, NoteFailure);
        try
        {
            await foreach (var _ in _work.Reader.ReadAllAsync(stop))
                await Task.Delay(await writing.ExecuteAsync(token => WriteAsync(plan, token), stop), _time, stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Asked for.
        }
    }

    // 1. Returns the pause before the next write. An empty patch tests the permission at the start, and the API server after a failure.
    private async ValueTask<TimeSpan> WriteAsync(Func<IdRegistry, IdRegistryEdit> plan, CancellationToken stop)
    {
        if (_store.Get(_key) is null || _index.Record is not { } registry)
            return TimeSpan.Zero;
        var edit = plan(registry);
        var needsTest = !_hasWritten || _writeFailure is not null;
        if (edit.IsEmpty && !needsTest)
            return TimeSpan.Zero;

        var pause = edit.IsEmpty ? TimeSpan.Zero : AfterWrite;
        try
        {
            await _client.MergeAsync(ResourceTypes.ConfigMaps, _key, subresource: null, edit.ToPatch(), stop);
            if (edit.Removed is [var first, ..] removed)
                LogGaveWay($"{_key}", removed.Count, registry.Find(first)!.Value);
        }
        catch (KubeApiException e) when (e.IsConflict)
        {
            pause = AfterConflict; // the watch brings the newer version, and so the next try
        }

        _hasWritten = true;
        _writeFailure = null;
        return pause;
    }

    private IdRegistryEdit Plan(IdRegistry registry, Func<string, bool> isServed, Func<string, string, bool> mayReserve)
    {
        _requests.Settle(registry);
        var edit = new IdRegistryEdit(registry);
        edit.RemoveExpiredMigration(_client.ServerTime);
        foreach (var request in _requests.All)
        {
            if (!edit.TryAdd(request.Id, request.Namespace, isServed))
                _requests.End(request, $"the ConfigMap {_key} is full; remove the entries that are no longer needed");
        }

        Reserve(edit, mayReserve);
        return edit;
    }

    // The owner's agents may never register. After a typo in its resource, the waiting one would get the ID for good. No entry gives way for this.
    private void Reserve(IdRegistryEdit edit, Func<string, string, bool> mayReserve)
    {
        foreach (var endpointId in _index.FindContested())
        {
            if (_index.Owner(endpointId)?.Key.Namespace is { } owner && mayReserve(endpointId, owner))
                edit.TryAdd(endpointId.ToLowerInvariant(), owner, isServed: static _ => true);
        }
    }

    private void NoteFailure(Exception failure, int failures)
    {
        var reason = Explain(failure);
        _writeFailure = reason;
        _requests.Fail(reason);
        if (failures == 1)
            LogNotWritten($"{_key}", reason);
    }

    private string Explain(Exception failure) => failure is KubeApiException { IsForbidden: true }
        ? $"the server needs permission to list, watch and patch the ConfigMap {_key}: {failure.Message}"
        : failure.Message;

    [LoggerMessage(6613, LogLevel.Warning, "Cannot write the ConfigMap {ConfigMap}, so new endpoint IDs have to wait; will retry: {Reason}")]
    private partial void LogNotWritten(string configMap, string reason);

    [LoggerMessage(6614, LogLevel.Warning, "The ConfigMap {ConfigMap} was deleted. Its last entries still apply, and new endpoint IDs wait until it is back")]
    private partial void LogDeleted(string configMap);

    [LoggerMessage(6615, LogLevel.Warning, "The ConfigMap {ConfigMap} is full; removed {Count} endpoint IDs without an agent, first of {Namespace}")]
    private partial void LogGaveWay(string configMap, int count, string @namespace);
}

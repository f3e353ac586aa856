using System.Threading.Channels;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;
using Pico.Model;

namespace Pico.Kubernetes.Discovery;

/// <summary>
/// Discovers server pods through the Kubernetes API. (1) Use the given selector or the headless Service's. (2) Watch the selected pods. (3) Report
/// each change to the observer, with the zone if it is readable. (4) Confirm by name that a vanished pod is gone, because a relabelled pod still
/// runs. If the API is unavailable or forbidden, report only that, and keep retrying.
/// </summary>
public sealed partial class ServerPods : INodeDiscovery
{
    private const string ZoneLabel = "topology.kubernetes.io/zone";

    private readonly KubeClient _client;
    private readonly ServerPodsQuery _query;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    // By machine; a machine does not change its zone.
    private readonly Dictionary<string, string> _zones = new(StringComparer.Ordinal);
    private readonly Dictionary<string, DiscoveredNode> _told = new(StringComparer.Ordinal);

    // The UIDs of reported pods that the watch no longer shows. No event says when such a pod is deleted.
    private readonly HashSet<string> _unwatched = [];

    /// <summary>Asks nothing yet.</summary>
    /// <param name="access">The API server; it stays the caller's.</param>
    /// <param name="query">Which pods.</param>
    /// <param name="loggers">Where troubles are told.</param>
    /// <param name="time">The clock.</param>
    public ServerPods(KubeAccess access, ServerPodsQuery query, ILoggerFactory loggers, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(access);
        ArgumentNullException.ThrowIfNull(query);
        _client = access.Client;
        _query = query;
        _logger = loggers.CreateLogger("Pico.Kubernetes");
        _time = time;
    }

    /// <inheritdoc/>
    public string Instance { get; init; } = "";

    /// <inheritdoc/>
    public bool Evicts { get; init; }

    /// <inheritdoc/>
    public async Task<bool> EvictAsync(DiscoveredNode node, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(node);
        try
        {
            // With the UID, another pod of that name is left alone.
            return await _client.EvictAsync(new ObjectKey(_query.Namespace, node.NodeId), node.Instance, cancellationToken);
        }
        catch (KubeApiException e) when (e.IsForbidden)
        {
            throw new IOException($"it needs permission to create pods/eviction in the namespace {_query.Namespace}: {e.Message}", e);
        }
    }

    /// <inheritdoc/>
    public async Task RunAsync(INodeObserver observer, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(observer);
        // A run that follows a fault reports every pod again.
        _told.Clear();
        _unwatched.Clear();
        try
        {
            var selector = _query.Selector.Length > 0 ? _query.Selector : await SelectorAsync(observer, stop); // 1.
            var changed = Channel.CreateUnbounded<(DiscoveredNode? Before, DiscoveredNode? After)>(new UnboundedChannelOptions { SingleReader = true });
            var store = new ObjectStore<DiscoveredNode>();
            store.Changed += (_, before, after) => changed.Writer.TryWrite((before, after));
            var informer = new Informer<V1Pod, DiscoveredNode>( // 2.
                _client, ResourceTypes.Pods, new ListQuery(_query.Namespace, LabelSelector: selector), ServerPod.Read, store, _time, _logger,
                _ => observer.OnWatchFailed()) // not through the channel, whose reader may be waiting for the API server
            {
                OnListed = () => changed.Writer.TryWrite((null, null)),
            };
            using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
            var watching = informer.RunAsync(end.Token);
            try
            {
                await informer.Synced.WaitAsync(end.Token);
                // Zones can be slow to read, so the first list goes without them. Each pod is then reported again.
                foreach (var pod in store.All())
                    observer.OnNode(pod);
                observer.OnListed();
                await TellAsync(changed.Reader, observer, end.Token);
            }
            finally
            {
                // Stop watching, because the changes are no longer reported.
                await end.CancelAsync();
                await watching;
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Asked for.
        }
    }

    private async Task<string> SelectorAsync(INodeObserver observer, CancellationToken stop)
    {
        var asking = KubeRetries.Asking.Pipeline(_time, (e, _) =>
        {
            var isForbidden = e is KubeApiException { IsForbidden: true };
            var advice = isForbidden ? $"it needs permission to get services in the namespace {_query.Namespace}: " : "";
            LogNoService($"{_query.Namespace}/{_query.Service}", advice + e.Message);
            observer.OnWatchFailed();
        });
        return await asking.ExecuteAsync(
            async token =>
            {
                var service = await _client.GetAsync(ResourceTypes.Services, _query.Namespace, _query.Service, token)
                    ?? throw new InvalidDataException("not found");
                return service.Spec?.Selector is { Count: > 0 } selector
                    ? string.Join(',', selector.OrderBy(s => s.Key, StringComparer.Ordinal).Select(s => $"{s.Key}={s.Value}"))
                    : throw new InvalidDataException("it has no selector");
            },
            stop);
    }

    // 3. and 4. A change without any pod marks the end of a list.
    private async Task TellAsync(ChannelReader<(DiscoveredNode? Before, DiscoveredNode? After)> changed, INodeObserver observer, CancellationToken stop)
    {
        await foreach (var (before, after) in changed.ReadAllAsync(stop))
        {
            if (before is null && after is null)
                observer.OnListed();
            if (before is not null && before.Instance != after?.Instance && _told.ContainsKey(before.Instance))
                await ConfirmAsync(before.Instance, observer, stop);
            if (after is null)
                continue;
            _unwatched.Remove(after.Instance);
            var pod = after with { Zone = await ZoneAsync(after.Machine, stop) };
            if (_told.TryGetValue(pod.Instance, out var known) && ServerPod.AreSame(known, pod))
                continue;
            _told[pod.Instance] = pod;
            observer.OnNode(pod);
        }
    }

    // The pods that were relabelled earlier are checked too, so that they do not pile up.
    private async Task ConfirmAsync(string vanished, INodeObserver observer, CancellationToken stop)
    {
        // If the pod was only relabelled, no event will say when it stops being ready.
        if (_told[vanished].IsReady)
            observer.OnNode(_told[vanished] = _told[vanished] with { IsReady = false });
        string[] uids = [vanished, .. _unwatched];
        _unwatched.Clear();
        foreach (var pod in uids.Select(uid => _told[uid]))
        {
            if (!await IsGoneAsync(pod, stop))
            {
                _unwatched.Add(pod.Instance);
                continue;
            }

            _told.Remove(pod.Instance);
            if (!_told.Values.Any(other => other.Machine == pod.Machine))
                _zones.Remove(pod.Machine);
            observer.OnGone(pod);
        }
    }

    // The answer is the API server's present state (no resourceVersion is asked for). A name's next pod has another UID. Until there is an answer, nothing is said of anybody.
    private async Task<bool> IsGoneAsync(DiscoveredNode pod, CancellationToken stop)
    {
        var confirming = KubeRetries.Confirming.Pipeline(_time, (e, _) => LogNotConfirmed(
            pod.NodeId, e is KubeApiException { IsForbidden: true } ? $"it needs permission to list pods: {e.Message}" : e.Message));
        return await confirming.ExecuteAsync(
            async token =>
            {
                var page = await _client.ListAsync(ResourceTypes.Pods, ListQuery.ForName(_query.Namespace, pod.NodeId), 1, "", token);
                return page.Items.Select(ServerPod.Read).All(p => p?.Instance != pod.Instance);
            },
            stop);
    }

    private async Task<string> ZoneAsync(string node, CancellationToken stop)
    {
        if (node.Length == 0)
            return "";
        if (_zones.TryGetValue(node, out var zone))
            return zone;
        try
        {
            var labels = (await _client.GetAsync(ResourceTypes.Nodes, null, node, stop))?.Metadata.Labels;
            zone = labels is not null && labels.TryGetValue(ZoneLabel, out var value) ? value : "";
        }
        catch (KubeApiException e)
        {
            LogNoZone(node, e.Message);
            zone = "";
        }
        catch (Exception) when (!stop.IsCancellationRequested)
        {
            return ""; // asked again with the pod's next change
        }

        return _zones[node] = zone;
    }

    [LoggerMessage(6601, LogLevel.Warning, "Cannot read the servers' Service {Service} from the Kubernetes API; will retry: {Reason}")]
    private partial void LogNoService(string service, string reason);

    [LoggerMessage(6602, LogLevel.Information,
        "Cannot read the zone of Kubernetes node {Node} (requires permission to get nodes), so its pods have no zone: {Reason}")]
    private partial void LogNoZone(string node, string reason);

    [LoggerMessage(6603, LogLevel.Information, "Cannot check whether pod {Pod} still exists; assuming that it does: {Reason}")]
    private partial void LogNotConfirmed(string pod, string reason);
}

using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Endpoints;

/// <summary>
/// Asks agents at their own port whether they are registered and reach their services, and keeps the answers in <see cref="ClusterView.Reports"/>.
/// A pod's readiness cannot tell this: an agent stays ready, so that it never takes its application out of service.
/// </summary>
/// <remarks>
/// Once a TCP service has been reached, it is tried again only when a client fails or the pods change, because MySQL blocks hosts that keep probing it.
/// </remarks>
internal sealed class AgentChecker : IDisposable
{
    // For each group. A pod that goes dark holds a worker of its group once, until the check times out. All groups together stay below 1,024 sockets.
    private const int AtOnce = 160;

    private readonly ClusterView _view;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly long _began;
    private readonly AgentClient _agents;
    private readonly WorkQueue<ObjectKey> _queue;
    private readonly CheckGroups _groups = new();
    private readonly ConcurrentDictionary<ObjectKey, int> _silences = new(); // in a row

    /// <summary>Asks nobody until it is run.</summary>
    public AgentChecker(ClusterView view, TimeProvider time, ILogger logger)
    {
        _view = view;
        _time = time;
        _logger = logger;
        _began = time.GetTimestamp();
        _agents = new(time, logger);
        _queue = new(time, CheckGroups.Count, key => (int)_groups.Of(key));
    }

    /// <summary>Asks until <paramref name="stop"/>.</summary>
    public Task RunAsync(CancellationToken stop)
    {
        _view.Pods.Changed += (key, _, _) => Add(key);
        _view.LocalEndpoints.Changed += (_, before, after) =>
        {
            if (after is not null && before?.Metadata.Generation != after.Metadata.Generation)
                Add(_view.EndpointPods.PodsOf(after).Where(p => p.Serves(after)));
        };
        Add(_view.Pods.All());
        return new Workers<ObjectKey>(_queue, CheckAsync, static (_, _, _) => { }, _time, _logger).RunAsync(AtOnce, stop);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _queue.Dispose();
        _agents.Dispose();
    }

    private void Add(IEnumerable<AgentPod> pods)
    {
        foreach (var pod in pods)
            Add(pod.Key);
    }

    // A pod that has changed may answer now, as when its agent has started. So it does not wait with the silent ones.
    private void Add(ObjectKey key)
    {
        if (FindTarget(key) is { } target)
            _groups.Assign(key, hasPicoEndpoint: target.Endpoint is not null, isSilent: false);
        _queue.Add(key);
    }

    private async Task<TimeSpan?> CheckAsync(ObjectKey key, CancellationToken stop)
    {
        if (FindTarget(key) is not var (pod, endpoint))
        {
            _groups.Remove(key);
            _silences.TryRemove(key, out _);
            _view.Reports.Set(key, null);
            return _view.Pods.Get(key)?.Address is null ? null : CheckDecision.Seldom;
        }

        var subject = new CheckedPod(pod, HasPicoEndpoint: endpoint is not null, _time.GetUtcNow().UtcDateTime - pod.ReadySince);
        var backends = endpoint is null ? null : _view.BackendsOf(endpoint);
        var answer = await _agents.AskAsync(pod, $"{pod.Version}-{backends?.Version}", subject.HasStarted, stop);
        var isSilent = answer.Endpoints is null && _view.Pods.Get(key)?.Version == pod.Version;
        var groupSize = _groups.Assign(key, subject.HasPicoEndpoint, isSilent);
        var decision = CheckDecision.Of(subject, answer, _view.ReportOf(pod), _silences.GetValueOrDefault(key), groupSize, _time.GetElapsedTime(_began));
        _silences[key] = decision.Silences;
        if (decision.Report is not null)
            _view.Reports.Set(key, decision.Report);
        return decision.Pause;
    }

    /// <summary>The pod, and a PicoEndpoint of this release that it serves. Null if its agent cannot be asked, or has no endpoint of this release.</summary>
    private (AgentPod Pod, PicoEndpoint? Endpoint)? FindTarget(ObjectKey key)
    {
        if (_view.Pods.Get(key) is not { IsLive: true, Address: not null } pod)
            return null;
        var endpoint = Array.Find(_view.EndpointPods.EndpointsOf(pod), e => pod.Serves(e) && _view.IsOurs(e));
        var isAnnotated = pod.EndpointIds.Count > 0 && _view.Releases.Serves(key.Namespace);
        return endpoint is not null || isAnnotated ? (pod, endpoint) : null;
    }
}

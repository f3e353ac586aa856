using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Endpoints;

/// <summary>
/// Drains the sidecars of deleted pods that no kubelet stops. On a hung node the containers go on, so such an agent would get requests
/// until its token expires, long after Services have left the pod and a replacement has taken over.
/// </summary>
internal sealed class DeletedPods(ClusterView view, TimeProvider time, ILogger logger) : IDisposable
{
    private const int AtOnce = 16;

    /// <summary>Most lost nodes are simply off, so the tries end after about five minutes. A repeated drain changes nothing.</summary>
    private const int MaxTries = 10;

    private static readonly TimeSpan BetweenTries = TimeSpan.FromSeconds(30);

    private readonly AgentClient _agents = new(time, logger);
    private readonly WorkQueue<string> _queue = new(time);
    private readonly ConcurrentDictionary<string, (AgentPod Pod, int Tries)> _byUid = new(StringComparer.Ordinal);

    /// <summary>Follows the pods until <paramref name="stop"/>.</summary>
    public Task RunAsync(CancellationToken stop)
    {
        view.Pods.Changed += (_, before, after) => Add(FindAbandoned(before, after));
        foreach (var pod in view.Pods.All())
            Add(FindAbandoned(null, pod));
        return new Workers<string>(_queue, DrainAsync, static (_, _, _) => { }, time, logger).RunAsync(AtOnce, stop);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _queue.Dispose();
        _agents.Dispose();
    }

    /// <summary>The pod whose sidecar was last seen running, if the pod is gone now, or is terminating on a lost node; otherwise null.</summary>
    private static AgentPod? FindAbandoned(AgentPod? before, AgentPod? after)
    {
        if (before is not null && before.Uid != after?.Uid)
            return HasRunningSidecar(before) ? before : null;
        return after is { IsLive: false, HasLostNode: true } && HasRunningSidecar(after) ? after : null;
    }

    private static bool HasRunningSidecar(AgentPod pod) => pod is { Agent: PicoNames.Sidecar, Address: not null, DrainKey.Length: > 0 };

    private void Add(AgentPod? pod)
    {
        if (pod is not null && view.Releases.Serves(pod.Key.Namespace) && _byUid.TryAdd(pod.Uid, (pod, 0)))
            _queue.Add(pod.Uid);
    }

    private async Task<TimeSpan?> DrainAsync(string uid, CancellationToken stop)
    {
        var (pod, tries) = _byUid[uid];
        var isDone = HasSuccessor(pod) || await _agents.DrainAsync(pod, stop);
        if (isDone || tries + 1 == MaxTries)
        {
            _byUid.TryRemove(uid, out _);
            return null;
        }

        _byUid[uid] = (pod, tries + 1);
        return BetweenTries;
    }

    // A pod that was recreated from its own manifest has the same key, and may get the same address.
    private bool HasSuccessor(AgentPod deleted) =>
        Array.Exists(view.Pods.In(deleted.Key.Namespace), pod => pod.IsLive && deleted.Address!.Equals(pod.Address));
}

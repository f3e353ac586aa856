using System.Net;
using k8s.Models;

namespace Pico.Kubernetes.Discovery;

/// <summary>A pod behind the servers' headless Service.</summary>
/// <param name="Name">The pod's name, which is the node's ID.</param>
/// <param name="Uid">Its UID: one life of the node is one UID.</param>
/// <param name="Addresses">Its addresses, of both families where it has them; empty until it has one.</param>
/// <param name="NodeName">The machine it runs on; empty until it is scheduled.</param>
/// <param name="Zone">The zone of that machine (<c>topology.kubernetes.io/zone</c>); empty where it cannot be read.</param>
/// <param name="IsTerminating">True once it is being deleted or evicted; it may still drain.</param>
public sealed record ServerPod(string Name, string Uid, IReadOnlyList<IPAddress> Addresses, string NodeName, string Zone, bool IsTerminating)
{
    /// <summary>Its <c>deletionTimestamp</c> and <c>deletionGracePeriodSeconds</c>; null unless it is being deleted. Both can be shortened.</summary>
    public (DateTimeOffset Deadline, TimeSpan GracePeriod)? Deletion { get; init; }

    /// <summary>True if its condition <c>Ready</c> is true, and the selector still matches it.</summary>
    public bool IsReady { get; init; }

    /// <summary>Its label <c>pod-template-hash</c>; empty unless a Deployment has made it.</summary>
    public string Revision { get; init; } = "";

    /// <summary>The name of its Deployment. For another kind of pod, its <c>generateName</c>, or empty.</summary>
    public string Workload { get; init; } = "";

    /// <summary>Null if the pod's life is over: it has come to its end, and never comes back under this UID.</summary>
    internal static ServerPod? Of(V1Pod pod) => HasEnded(pod) && !MayRun(pod) ? null : new ServerPod(
        pod.Metadata.Name,
        pod.Metadata.Uid,
        [.. (pod.Status?.PodIPs ?? []).Select(i => i.Ip).Append(pod.Status?.PodIP).Where(i => !string.IsNullOrEmpty(i)).Distinct().Select(i => IPAddress.Parse(i!))],
        pod.Spec?.NodeName ?? "",
        "",
        pod.Metadata.DeletionTimestamp is not null || HasEnded(pod))
    {
        Deletion = pod.Metadata.DeletionTimestamp is { } deadline
            ? (deadline.ToUniversalTime(), TimeSpan.FromSeconds(pod.Metadata.DeletionGracePeriodSeconds ?? 0))
            : null,
        IsReady = pod.Status?.Conditions?.Any(static condition => condition is { Type: "Ready", Status: "True" }) == true,
        Revision = RevisionOf(pod),
        Workload = WorkloadOf(pod),
    };

    /// <summary>True if nothing that an observer is told differs.</summary>
    internal bool IsSameAs(ServerPod other) =>
        Uid == other.Uid && NodeName == other.NodeName && Zone == other.Zone && IsTerminating == other.IsTerminating && Deletion == other.Deletion
        && IsReady == other.IsReady && Revision == other.Revision && Workload == other.Workload && Addresses.SequenceEqual(other.Addresses);

    private static string RevisionOf(V1Pod pod) => pod.GetLabel("pod-template-hash") ?? "";

    // A pod names only its ReplicaSet, whose name is that of the Deployment and the hash. Reading the ReplicaSet would need another permission.
    private static string WorkloadOf(V1Pod pod)
    {
        var prefix = pod.Metadata.GenerateName ?? "";
        var revision = $"-{RevisionOf(pod)}-";
        return prefix.EndsWith(revision, StringComparison.Ordinal) ? prefix[..^revision.Length] : prefix;
    }

    private static bool HasEnded(V1Pod pod) => pod.Status?.Phase is "Succeeded" or "Failed";

    // A kubelet that evicts a pod, or shuts its machine down, may say Failed before it ends the containers (before Kubernetes 1.22 always, and without their statuses): they drain until then.
    private static bool MayRun(V1Pod pod) => pod.Status.ContainerStatuses is not { Count: > 0 } containers || containers.Any(c => c.State?.Running is not null);
}

/// <summary>Is told what becomes of the servers' pods, one call at a time.</summary>
public interface IServerPodObserver
{
    /// <summary>The pod is new, or changed.</summary>
    void OnPod(ServerPod pod);

    /// <summary>The pod is gone for good: deleted, come to its end, or replaced by another of the same name. Never said of pods that are merely out of sight.</summary>
    void OnGone(ServerPod pod);

    /// <summary>The pods of the first list, without their zones, which can be slow to read. Each is also reported by <see cref="OnPod"/> afterwards.</summary>
    void OnFirstList(IReadOnlyList<ServerPod> pods);

    /// <summary>All pods of a full list have been reported: at the start, and after each failure of the watch.</summary>
    void OnListed();

    /// <summary>The watch has failed, so what was reported may be stale until <see cref="OnListed"/>. This call may overlap the others.</summary>
    void OnWatchFailed();
}

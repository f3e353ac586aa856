using System.Net;
using k8s.Models;
using Pico.Model;

namespace Pico.Kubernetes.Discovery;

/// <summary>Reads a pod behind the servers' headless Service as a node. The pod's name is the node's ID, and its UID the node's place.</summary>
internal static class ServerPod
{
    /// <summary>Returns the node without its zone. Null if the pod has come to its end, and never comes back under this UID.</summary>
    public static DiscoveredNode? Read(V1Pod pod) => HasEnded(pod) && !MayRun(pod) ? null : new DiscoveredNode(
        pod.Metadata.Name,
        pod.Metadata.Uid,
        [.. (pod.Status?.PodIPs ?? []).Select(i => i.Ip).Append(pod.Status?.PodIP).Where(i => !string.IsNullOrEmpty(i)).Distinct().Select(i => IPAddress.Parse(i!))],
        Zone: "",
        IsLeaving: pod.Metadata.DeletionTimestamp is not null || HasEnded(pod))
    {
        Machine = pod.Spec?.NodeName ?? "",
        Removal = pod.Metadata.DeletionTimestamp is { } deadline
            ? (deadline.ToUniversalTime(), TimeSpan.FromSeconds(pod.Metadata.DeletionGracePeriodSeconds ?? 0))
            : null,
        IsReady = pod.Status?.Conditions?.Any(static condition => condition is { Type: "Ready", Status: "True" }) == true,
        Revision = RevisionOf(pod),
        Workload = WorkloadOf(pod),
    };

    /// <summary>Compares by value, including the addresses.</summary>
    public static bool AreSame(DiscoveredNode one, DiscoveredNode other) =>
        one with { Addresses = other.Addresses } == other && one.Addresses.SequenceEqual(other.Addresses);

    private static string RevisionOf(V1Pod pod) => pod.GetLabel("pod-template-hash") ?? "";

    // A pod names only its ReplicaSet, whose name is that of the Deployment and the hash. Reading the ReplicaSet would need another permission.
    private static string WorkloadOf(V1Pod pod)
    {
        var prefix = pod.Metadata.GenerateName ?? "";
        var revision = $"-{RevisionOf(pod)}-";
        return prefix.EndsWith(revision, StringComparison.Ordinal) ? prefix[..^revision.Length] : prefix;
    }

    private static bool HasEnded(V1Pod pod) => pod.Status?.Phase is "Succeeded" or "Failed";

    // A kubelet that evicts a pod, or shuts its machine down, may say Failed before it ends the containers: they drain until then.
    private static bool MayRun(V1Pod pod) => pod.Status.ContainerStatuses is not { Count: > 0 } containers || containers.Any(c => c.State?.Running is not null);
}

using k8s.Models;

namespace Pico.Kubernetes.AgentPods;

/// <summary>Reads a pod's requests and limits as Kubernetes counts them: CPU in cores, memory in bytes.</summary>
internal static class PodResources
{
    public const string Cpu = "cpu";
    public const string Memory = "memory";

    /// <summary>Its containers and init containers.</summary>
    public static IEnumerable<V1Container> Containers(V1PodSpec pod) => pod.Containers.Concat(pod.InitContainers ?? []);

    /// <summary>One entry of a list of resources; null if it has none.</summary>
    public static decimal? Amount(IDictionary<string, ResourceQuantity>? amounts, string name) =>
        amounts is not null && amounts.TryGetValue(name, out var amount) ? amount.ToDecimal() : null;

    /// <summary>The container's limit; null if it has none.</summary>
    public static decimal? Limit(V1Container container, string resource) => Amount(container.Resources?.Limits, resource);

    /// <summary>The container's request, which defaults to its limit.</summary>
    public static decimal? Request(V1Container container, string resource) => Amount(container.Resources?.Requests, resource) ?? Limit(container, resource);

    /// <summary>True if the pod's QoS class is Guaranteed.</summary>
    public static bool IsGuaranteed(V1PodSpec pod) => Containers(pod).All(c => IsFixed(c, Cpu) && IsFixed(c, Memory));

    /// <summary>True if the pod has pod-level resources.</summary>
    public static bool HasOwnBudget(V1PodSpec pod) => pod.Resources is { Limits.Count: > 0 } or { Requests.Count: > 0 };

    /// <summary>The sum over the containers that run with a sidecar. One that <paramref name="startsFirst"/> meets each init container.</summary>
    public static decimal Total(V1PodSpec pod, Func<V1Container, decimal?> amount, bool startsFirst) => Math.Max(
        pod.Containers.Concat((pod.InitContainers ?? []).Where(c => c.RestartPolicy == "Always")).Sum(c => amount(c) ?? 0),
        startsFirst ? (pod.InitContainers ?? []).Max(amount) ?? 0 : 0);

    private static bool IsFixed(V1Container container, string resource) => Limit(container, resource) is > 0 and var limit && Request(container, resource) == limit;
}

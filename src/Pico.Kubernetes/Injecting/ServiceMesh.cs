using System.Globalization;
using k8s.Models;

namespace Pico.Kubernetes.Injecting;

/// <summary>
/// Recognises the proxies of Istio and Linkerd. They take the connections that enter a pod, also those of the kubelet. A proxy may refuse these,
/// and one that is a plain container does not run yet while the agent starts.
/// </summary>
/// <remarks>
/// In a mesh, an agent has no probes if its image has another tag than the servers', or comes from an annotation: it may lack the command for them.
/// </remarks>
internal static class ServiceMesh
{
    private static readonly (string Container, string SkippedPorts)[] Proxies =
    [
        ("istio-proxy", "traffic.sidecar.istio.io/excludeInboundPorts"),
        ("linkerd-proxy", "config.linkerd.io/skip-inbound-ports"),
    ];

    /// <summary>True if a proxy of the pod takes the connections to <paramref name="port"/>.</summary>
    public static bool Intercepts(V1Pod pod, int port) =>
        Proxies.Any(proxy =>
            PodResources.Containers(pod.Spec).Any(c => c.Name == proxy.Container) && !Lists(pod.GetAnnotation(proxy.SkippedPorts) ?? "", port));

    /// <summary>The place behind a proxy among <paramref name="containers"/>, where connections out of the pod work; 0 if they have none.</summary>
    public static int AfterProxy(IList<V1Container> containers) => containers.ToList().FindLastIndex(c => Proxies.Any(proxy => proxy.Container == c.Name)) + 1;

    // Such as "25,8000-8010".
    private static bool Lists(string ports, int port) => ports.Split(',').Select(range => range.Split('-')).Any(
        ends => Number(ends[0]) <= port && port <= Number(ends[^1]));

    private static int? Number(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;
}

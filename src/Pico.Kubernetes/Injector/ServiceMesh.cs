using System.Globalization;
using k8s.Models;
using Pico.Kubernetes.AgentPods;

namespace Pico.Kubernetes.Injector;

/// <summary>
/// Recognises the proxies of Istio and Linkerd, which intercept a pod's inbound connections. A proxy may refuse the kubelet's connections,
/// and a proxy in a regular container is not yet running when the agent starts.
/// </summary>
/// <remarks>In a mesh, probes run <c>pico-agent probe</c>.</remarks>
internal static class ServiceMesh
{
    private static readonly (string Container, string SkippedPorts)[] Proxies =
    [
        ("istio-proxy", "traffic.sidecar.istio.io/excludeInboundPorts"),
        ("linkerd-proxy", "config.linkerd.io/skip-inbound-ports"),
    ];

    /// <summary>True if a proxy of the pod intercepts connections to <paramref name="port"/>.</summary>
    public static bool Intercepts(V1Pod pod, int port) =>
        Proxies.Any(proxy =>
            PodResources.Containers(pod.Spec).Any(c => c.Name == proxy.Container) && !Lists(pod.GetAnnotation(proxy.SkippedPorts) ?? "", port));

    /// <summary>
    /// Returns the index after the last mesh proxy in <paramref name="containers"/>, or 0 if there is none.
    /// Containers from there on can connect out of the pod.
    /// </summary>
    public static int AfterProxy(IList<V1Container> containers) => containers.ToList().FindLastIndex(c => Proxies.Any(proxy => proxy.Container == c.Name)) + 1;

    // The list has the form "25,8000-8010".
    private static bool Lists(string ports, int port) => ports.Split(',').Select(range => range.Split('-')).Any(
        ends => Number(ends[0]) <= port && port <= Number(ends[^1]));

    private static int? Number(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;
}

using System.Net;
using k8s.Models;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Cache.Servers;

/// <summary>What the controller keeps of a server's pod.</summary>
/// <param name="Name">The pod's name.</param>
/// <param name="Uid">Its UID.</param>
/// <param name="Admin">Its admin port.</param>
/// <param name="IsReady">True if Services send new connections to it.</param>
/// <param name="OpensPorts">True if it has the label <see cref="PicoNames.ServicePorts"/>.</param>
/// <param name="OwnPorts">The ports that its containers declare.</param>
internal sealed record RunningServer(string Name, string Uid, IPEndPoint Admin, bool IsReady, bool OpensPorts, IReadOnlyList<int> OwnPorts)
{
    private const int DefaultAdminPort = 8003;

    /// <summary>Null unless the pod runs.</summary>
    public static RunningServer? Of(V1Pod pod) => pod.Status?.Phase == "Running" && IPAddress.TryParse(pod.Status.PodIP, out var address)
        ? new(
            pod.Metadata.Name,
            pod.Metadata.Uid,
            new(address, PortsOf(pod).FirstOrDefault(p => p.Name == "admin")?.ContainerPort ?? DefaultAdminPort),
            pod.Metadata.DeletionTimestamp is null && (pod.Status.Conditions ?? []).Any(c => c is { Type: "Ready", Status: "True" }),
            pod.GetLabel(PicoNames.ServicePorts) == "true",
            [.. PortsOf(pod).Select(p => p.ContainerPort)])
        : null;

    private static IEnumerable<V1ContainerPort> PortsOf(V1Pod pod) => pod.Spec.Containers.SelectMany(c => c.Ports ?? []);
}

using System.Globalization;
using k8s.Models;
using Pico.Core.Addresses;
using Pico.Kubernetes.AgentPods;

namespace Pico.Kubernetes.Injector;

/// <summary>
/// Prepares a pod for <c>PORT=*</c>, where the application asks the sidecar for a local address per target.
/// Adds the URL for those requests, its secret key, and a volume that stores the addresses.
/// </summary>
internal static class ForwardTargets
{
    private const string Folder = "/var/lib/pico";

    /// <summary>Changes <paramref name="sidecar"/>, which is not in the pod yet, and patches the pod's own containers.</summary>
    /// <param name="patch">The pod's patch.</param>
    /// <param name="pod">The pod with the patch so far applied.</param>
    /// <param name="sidecar">The forwarder's container.</param>
    /// <param name="address">Its <c>probe-addr</c>.</param>
    /// <param name="key">The secret in the URL for requesting addresses. The pod uses it for nothing else.</param>
    public static void Add(JsonPatch patch, V1Pod pod, V1Container sidecar, string address, string key)
    {
        // A memory-backed volume works even if the node's disk is full, and does not keep the cluster autoscaler from removing the node.
        patch.AddItem(["spec", "volumes"], new V1Volume { Name = SidecarLayout.PortsVolume, EmptyDir = new() { Medium = "Memory", SizeLimit = new("16Mi") } });
        sidecar.VolumeMounts.Add(new() { Name = SidecarLayout.PortsVolume, MountPath = Folder });
        sidecar.Env.Add(new() { Name = AgentOptionRules.Variable("ports-file"), Value = $"{Folder}/ports" });
        sidecar.Env.Add(new() { Name = AgentOptionRules.Variable("ports-key"), Value = key });

        var url = new V1EnvVar { Name = ForwardedPort.UrlVariable, Value = $"http://{address}{ForwardedPort.PagePath}{key}" };
        var initContainers = pod.Spec.InitContainers ?? [];
        AddVariable(patch, "initContainers", initContainers.Index().Skip(ServiceMesh.AfterProxy(initContainers)), url);
        AddVariable(patch, "containers", pod.Spec.Containers.Index(), url);
    }

    // The variable comes first, so that a container's own variables can refer to it. A container that sets it keeps its own value.
    private static void AddVariable(JsonPatch patch, string list, IEnumerable<(int Index, V1Container Container)> containers, V1EnvVar variable)
    {
        foreach (var (index, container) in containers)
        {
            if (container.Name != SidecarLayout.Agent.Container && (container.Env ?? []).All(own => own.Name != variable.Name))
                patch.AddItem(["spec", list, index.ToString(CultureInfo.InvariantCulture), "env"], variable, index: 0);
        }
    }
}

using k8s.Models;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.AgentPods;

/// <summary>Gives the agents of a <c>serviceRef</c> the CA of their Service. They read it for each connection, so a renewal needs no restart.</summary>
internal static class ServiceAuthorities
{
    /// <summary>Where the agents find the certificates.</summary>
    public const string File = $"{Folder}/{ServerAuthorities.Key}";

    private const string Volume = "pico-service-ca";
    private const string Folder = "/etc/pico/service-ca";

    /// <summary>
    /// Mounts only <c>ca.crt</c>, so a Secret's private key stays out of the pod.
    /// The volume is required, so a wrong name stalls the rollout while an old agent keeps serving.
    /// </summary>
    public static void Mount(V1PodSpec pod, CaCertificateReference reference)
    {
        var source = $"{reference.Kind!.ToLowerInvariant()}/{reference.Name}";
        pod.Volumes.Add(ServerAuthorities.Volume(Volume, source, isOptional: false));
        pod.Containers[0].VolumeMounts.Add(SidecarContainer.Mount(Volume, Folder));
    }
}

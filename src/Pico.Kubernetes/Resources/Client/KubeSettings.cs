using k8s;
using Pico.Core.Net;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>How the API server is reached.</summary>
/// <param name="Client">Its address, and the credentials for it.</param>
/// <param name="Proxy">The kubeconfig's <c>proxy-url</c>, else the environment's proxy.</param>
/// <param name="Certificates">The certificates at the start.</param>
/// <param name="ReadCertificatesAsync">Reads them again.</param>
internal sealed record KubeSettings(
    KubernetesClientConfiguration Client, ProxyChoice Proxy, KubeCertificates Certificates, Func<Task<KubeCertificates>> ReadCertificatesAsync)
{
    /// <summary>True if neither a kubeconfig nor a pod's ServiceAccount was found, so that the address is only a guess.</summary>
    public bool IsFallback { get; init; }

    /// <summary>The namespace of the pod or of the kubeconfig's context, else <c>default</c>.</summary>
    public string Namespace => Client.Namespace is { Length: > 0 } own ? own : "default";
}

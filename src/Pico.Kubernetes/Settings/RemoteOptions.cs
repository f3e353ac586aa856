using k8s.Models;

namespace Pico.Kubernetes.Settings;

/// <summary>How the controller finds and asks the servers, for remote endpoints.</summary>
public sealed class RemoteOptions
{
    /// <summary>The labels of the servers' pods, each as <c>key=value</c>. Default: none, and remote endpoints are off.</summary>
    public IReadOnlyList<string> ServerLabels { get; set; } = [];

    /// <summary>A file with the token for the servers' admin port. Default: no token is sent.</summary>
    public string TokenFile { get; set; } = "";

    /// <summary>A file with the certificate that the admin port must present. Default: the port has no TLS.</summary>
    public string CertificateFile { get; set; } = "";

    /// <summary>The NetworkPolicy that isolates the servers. While it exists, each Service gets a policy for its port. Default: none.</summary>
    public string NetworkPolicy { get; set; } = "";

    /// <summary>Who may connect to a Service without a <c>from</c> of its own, while <see cref="NetworkPolicy"/> exists. Default: every pod.</summary>
    public IReadOnlyList<V1NetworkPolicyPeer> DefaultFrom { get; set; } = [];

    /// <summary>The <c>spec.ipFamilyPolicy</c> of the Services. Default: new ones get the cluster's first family, and others keep theirs.</summary>
    public string IpFamilyPolicy { get; set; } = "";
}

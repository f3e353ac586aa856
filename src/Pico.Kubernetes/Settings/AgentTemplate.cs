using System.Collections.ObjectModel;
using k8s.Models;

namespace Pico.Kubernetes.Settings;

/// <summary>What the agents are like that the controller and the injector make, unless a pod's annotations say otherwise.</summary>
public sealed class AgentTemplate
{
    /// <summary>The user of the agent's image.</summary>
    internal const int ImageUser = 1654;

    /// <summary>The agent's image. Default <c>pico-agent:dev</c>.</summary>
    public string Image { get; set; } = "pico-agent:dev";

    /// <summary>False if the image lacks <c>pico-agent probe</c>. Default true.</summary>
    public bool HasProbeCommand { get; set; } = true;

    /// <summary><c>Always</c>, <c>IfNotPresent</c> or <c>Never</c>. Default <c>IfNotPresent</c>.</summary>
    public string ImagePullPolicy { get; set; } = "IfNotPresent";

    /// <summary>Secrets for pulling it, in the namespace of each agent. The injector adds them to the pod's own. Default: none.</summary>
    public IReadOnlyList<string> ImagePullSecrets { get; set; } = [];

    /// <summary>The servers' upstream port. Default <c>ws://pico-upstream.pico.svc:8001</c>.</summary>
    public string Server { get; set; } = "ws://pico-upstream.pico.svc:8001";

    /// <summary>
    /// Whom agents trust for <c>wss://</c> servers (<c>ServerAuthorities</c>): <c>configmap/NAME</c> or <c>secret/NAME</c> of the agent's own namespace. Empty, the
    /// default: the system's authorities. It is for <see cref="Server"/> only: who names another server names its authorities too.
    /// </summary>
    public string ServerCa { get; set; } = "";

    /// <summary>The name that agents expect in the certificate of <see cref="Server"/>, and of no other server. Empty, the default: the URL's host.</summary>
    public string ServerName { get; set; } = "";

    /// <summary>Default agent options by name, such as <c>log.level</c> (<c>AgentDefaults</c>). Default: none.</summary>
    public IReadOnlyDictionary<string, string> Config { get; set; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Tolerations for the agents of a <c>serviceRef</c>. Default: none.</summary>
    public IReadOnlyList<V1Toleration> Tolerations { get; set; } = [];

    /// <summary>Node labels that those agents require. Default: any Linux node.</summary>
    public IReadOnlyDictionary<string, string> NodeSelector { get; set; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>The PriorityClass of those agents. Empty, the default: the cluster's default priority.</summary>
    public string PriorityClassName { get; set; } = "";

    /// <summary>Additional labels for the pods of those agents. Default: none.</summary>
    public IReadOnlyDictionary<string, string> PodLabels { get; set; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Additional annotations for the pods of those agents. Default: none.</summary>
    public IReadOnlyDictionary<string, string> PodAnnotations { get; set; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>The audience of the projected ServiceAccount token. Default <c>pico</c>.</summary>
    public string TokenAudience { get; set; } = "pico";

    /// <summary>The audience of the token with which the sidecar of <c>pico.dev/forward</c> logs in. Empty, the default: there is no such sidecar.</summary>
    public string ClientAudience { get; set; } = "";

    /// <summary>The servers' proxy port, for that sidecar. Default <c>ws://pico-proxy.pico.svc:8000</c>.</summary>
    public string ProxyUrl { get; set; } = "ws://pico-proxy.pico.svc:8000";

    /// <summary>As <see cref="ServerCa"/>, for <see cref="ProxyUrl"/>.</summary>
    public string ProxyCa { get; set; } = "";

    /// <summary>As <see cref="ServerName"/>, for <see cref="ProxyUrl"/>.</summary>
    public string ProxyName { get; set; } = "";

    /// <summary>How long a projected token is valid, 10 minutes or more. A pod with a long grace period gets a longer one. Default 1 h.</summary>
    public TimeSpan TokenLifetime { get; set; } = TimeSpan.FromHours(1);

    /// <summary>The agent's own port, 1024 to 65,535: probes, metrics, drain. Default 8004, or the next that the pod's containers do not name.</summary>
    public int Port { get; set; } = 8004;

    /// <summary>The agent's user ID; 0: the image's, or what the platform gives. Default 1654, the user of .NET's images.</summary>
    public int RunAsUser { get; set; } = ImageUser;

    /// <summary>What is requested for it; empty: nothing. Default 10m.</summary>
    public string CpuRequest { get; set; } = "10m";

    /// <summary>The most it may use; empty: no limit, the default.</summary>
    public string CpuLimit { get; set; } = "";

    /// <summary>What is requested for it; empty: nothing. Default 32Mi.</summary>
    public string MemoryRequest { get; set; } = "32Mi";

    /// <summary>The most it may use; empty: no limit. Default 128Mi.</summary>
    public string MemoryLimit { get; set; } = "128Mi";
}

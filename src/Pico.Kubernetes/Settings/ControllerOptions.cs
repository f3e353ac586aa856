namespace Pico.Kubernetes.Settings;

/// <summary>Everything that can be set on a controller. One object, bound by the command line (docs/configuration.md).</summary>
public sealed class ControllerOptions
{
    /// <summary>Where <c>/health</c>, <c>/ready</c> and <c>/metrics</c> are served, <c>[host]:port</c>. Default <c>:8005</c>.</summary>
    public string BindAddress { get; set; } = ":8005";

    /// <summary>A kubeconfig file. Default: <c>$KUBECONFIG</c>, then <c>~/.kube/config</c>, then the pod's ServiceAccount.</summary>
    public string KubeConfigFile { get; set; } = "";

    /// <summary>The controller's own namespace, with its Lease and its Secret. Default: that of the pod, or of the kubeconfig's context, else <c>default</c>.</summary>
    public string Namespace { get; set; } = "";

    /// <summary>The namespaces whose PicoEndpoints and pods are looked after; Roles in them are enough then. Default: all.</summary>
    public IReadOnlyList<string> WatchNamespaces { get; set; } = [];

    /// <summary>The name of this installation, unique in the cluster. Default: made of the namespace and the Lease's name, and other releases are not looked for.</summary>
    public string Release { get; set; } = "";

    /// <summary>The controller's own Deployment, which gets conditions and Events about the installation. Default: none.</summary>
    public string Deployment { get; set; } = "";

    /// <summary>False if the release has no servers, so its agents connect to another cluster's. Default true.</summary>
    public bool HasLocalServers { get; set; } = true;

    /// <summary>Without servers: what replaces <c>$(CLUSTER_NAME)</c> at the start of an endpoint ID. Default: none, and such IDs are invalid.</summary>
    public string ClusterName { get; set; } = "";

    /// <summary>Whether agents are run for PicoEndpoints with a <c>serviceRef</c>. Default true.</summary>
    public bool ServiceRefs { get; set; } = true;

    /// <summary>Whether agents are asked if they are registered and reach their services. Default true.</summary>
    public bool CheckAgents { get; set; } = true;

    /// <summary>The Secret of the servers' gossip key, which is made if it is missing. Default: none is made.</summary>
    public string GossipKeySecret { get; set; } = "";

    /// <summary>The entry of that Secret. Default <c>keys</c>.</summary>
    public string GossipKeyEntry { get; set; } = "keys";

    /// <summary>Pull secrets of the own namespace that are copied to the namespaces with agents. Default: none.</summary>
    public IReadOnlyList<string> CopiedPullSecrets { get; set; } = [];

    /// <summary>How many objects are reconciled at a time; 1 to 64. Default 4.</summary>
    public int Workers { get; set; } = 4;

    /// <summary>
    /// Whether the pods concerned are touched (an annotation) when the endpoints of their namespace change, so that the kubelet refreshes their
    /// volumes at once; else it takes up to a minute or two. Agents also learn by an annotation whether their pod is ready. Default true.
    /// </summary>
    public bool TouchPods { get; set; } = true;

    /// <summary>What the status says as URL; <c>{endpoint}</c> stands for the endpoint ID. Default: none.</summary>
    public string UrlTemplate { get; set; } = "";

    /// <summary>How one of several controllers leads.</summary>
    public LeadershipOptions Leadership { get; } = new();

    /// <summary>What agents are like, beside pods and for Services.</summary>
    public AgentTemplate Agent { get; } = new();

    /// <summary>Remote endpoints and their Services.</summary>
    public RemoteOptions Remote { get; } = new();

    /// <summary>The mutating webhook.</summary>
    public WebhookOptions Webhook { get; } = new();
}

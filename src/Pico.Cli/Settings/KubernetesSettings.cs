using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Cli.Settings;

/// <summary>How a server uses the Kubernetes API.</summary>
internal sealed class KubernetesSettings
{
    public static OptionSet<KubernetesSettings> Definitions { get; } = new OptionSet<KubernetesSettings>()
        .Add(
            "cluster.kubernetes.selector", OptionTypes.AnyText, s => s.Selector, (s, v) => s.Selector = v,
            "Discover servers by pod labels, such as app=pico,component=server. A deleted pod's server is removed immediately. Needs permission to list and "
            + "watch pods. Either this or cluster.join is enough to form a cluster.")
        .Add(
            "cluster.kubernetes.service", OptionTypes.AnyText, s => s.Service, (s, v) => s.Service = v,
            "Like cluster.kubernetes.selector, but uses this Service's selector. Also needs permission to get services.")
        .Add(
            "cluster.kubernetes.namespace", OptionTypes.AnyText, s => s.Namespace, (s, v) => s.Namespace = v,
            "The namespace of the server pods, remote PicoEndpoints and PicoCustomers.",
            defaultText: "the namespace of the pod or kubeconfig context")
        .Add(
            "cluster.kubernetes.pod-uid", OptionTypes.AnyText, s => s.PodUid, (s, v) => s.PodUid = v,
            "This pod's metadata.uid (downward API). Lets other servers detect its deletion immediately.")
        .Add(
            "cluster.kubernetes.evict-unreachable", OptionTypes.Switch, s => s.EvictsUnreachable, (s, v) => s.EvictsUnreachable = v,
            "Evict a failed server's pod if its Kubernetes node is unreachable, so that Services drop it in seconds instead of a minute. More than half of "
            + "the server pods must be reachable. Respects PodDisruptionBudgets. Needs the create permission on pods/eviction.")
        .Add(
            "cluster.kubernetes.claim-namespaces", OptionTypes.List(OptionTypes.AnyText), s => s.ClaimNamespaces, (s, v) => s.ClaimNamespaces = v,
            "Namespaces whose PicoEndpoints decide endpoint ownership; use the controller's watch-namespaces. Needs permission to list and "
            + "watch picoendpoints there.", defaultText: "all")
        .Add(
            "cluster.kubernetes.revoked-folder", OptionTypes.AnyText, s => s.RevokedFolder, (s, v) => s.RevokedFolder = v,
            "Mount path of a ConfigMap whose keys 'agents', 'clients' and 'operators' are the default revocation files for the upstream, proxy and admin "
            + "ports.")
        .Add(
            "cluster.kubernetes.revoked-config-map", OptionTypes.AnyText, s => s.RevokedConfigMap, (s, v) => s.RevokedConfigMap = v,
            "The revocation ConfigMap's name. The server watches it to apply revocations immediately, before the kubelet updates the files. "
            + "Needs permission to list and watch it. If its name is RELEASE-revoked, the server also records each endpoint ID's namespace in the "
            + "ConfigMap RELEASE-ids, which it must be able to list, watch and patch.")
        .Add(
            "kube-config", OptionTypes.ExistingFile, s => s.ConfigFile, (s, v) => s.ConfigFile = v,
            "Kubeconfig file. If unset, only the pod's ServiceAccount is used.")
        .Rule(
            "cluster.kubernetes.evict-unreachable", s => s is { EvictsUnreachable: true, IsDiscovering: false }
                ? "needs cluster.kubernetes.selector or cluster.kubernetes.service to find the pods"
                : null)
        .Rule(
            "cluster.kubernetes.service", s => s is { Selector.Length: > 0, Service.Length: > 0 }
                ? "cannot be combined with cluster.kubernetes.selector; specify only one"
                : null);

    public string Selector { get; set; } = "";

    public string Service { get; set; } = "";

    public string Namespace { get; set; } = "";

    public string PodUid { get; set; } = "";

    public bool EvictsUnreachable { get; set; }

    public IReadOnlyList<string> ClaimNamespaces { get; set; } = [];

    public string RevokedFolder { get; set; } = "";

    public string RevokedConfigMap { get; set; } = "";

    public string ConfigFile { get; set; } = "";

    /// <summary>True if other nodes are looked for.</summary>
    public bool IsDiscovering => Selector.Length > 0 || Service.Length > 0;
}

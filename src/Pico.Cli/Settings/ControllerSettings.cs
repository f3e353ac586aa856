using Pico.AgentCommands;
using Pico.AgentCommands.Logs;
using Pico.Kubernetes;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Settings;
using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Tunnel.Protocol;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico controller</c>.</summary>
internal sealed class ControllerSettings
{
    private const int MaxWorkers = 64;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    internal static readonly OptionType<string> Name = OptionTypes.Matching(
        "name", "a Kubernetes name: lowercase letters, digits, '-' and '.'",
        t => t.Length is > 0 and <= 253 && t.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '-' or '.'));

    // The shortest ID that begins with the name must be valid.
    private static readonly OptionType<string> ClusterName = OptionTypes.Matching(
        "name", "1 to 61 characters (a-z, 0-9 and '-'), starting and ending with a letter or digit",
        t => EndpointId.IsValid(t) && EndpointId.IsValid($"{t}-a") && !t.Any(char.IsAsciiLetterUpper));

    private static readonly OptionType<string> OptionalQuantity =
        OptionTypes.Matching("quantity", Quantity.Rule + ", or '' for none", t => t.Length == 0 || Quantity.IsValid(t));

    private static readonly OptionType<string> Authorities = OptionTypes.Matching("source", ServerAuthorities.Rule, ServerAuthorities.IsValid);

    public static OptionSet<ControllerSettings> Definitions { get; } = new OptionSet<ControllerSettings>()
        .Include(OfCluster(), s => s.Controller)
        .Include(OfController(), s => s.Controller)
        .Include(OfAgent(), s => s.Controller.Agent)
        .Include(OfRemote(), s => s.Controller.Remote)
        .Include(OfWebhook(), s => s.Controller.Webhook)
        .Include(OfLeadership(), s => s.Controller.Leadership)
        .Rules(s => ControllerOptionsRules.Check(s.Controller))
        .Include(LogOptions.Definitions, s => s.Log);

    public ControllerOptions Controller { get; } = new();

    public LogOptions Log { get; } = new();

    /// <summary>Which part of which cluster.</summary>
    public static OptionSet<ControllerOptions> OfCluster() => new OptionSet<ControllerOptions>()
        .Add(
            "namespace", OptionTypes.Matching("name", "a namespace", t => t.Length > 0), o => o.Namespace, (o, v) => o.Namespace = v,
            "Namespace of the controller, its Lease and its Secret.", defaultText: "the namespace of the pod or kubeconfig context")
        .Add(
            "watch-namespaces", OptionTypes.List(Name), o => o.WatchNamespaces, (o, v) => o.WatchNamespaces = v,
            "Namespaces to watch. If set, namespaced Roles are sufficient.", defaultText: "all")
        .Add(
            "release", Name, o => o.Release, (o, v) => o.Release = v,
            "Installation name, unique in the cluster. The controller labels its objects with this name (pico.dev/release) "
            + "and ignores other releases' objects.",
            defaultText: "derived from the namespace and the Lease's name")
        .Add(
            "gossip-key.secret-name", Name, o => o.GossipKeySecret, (o, v) => o.GossipKeySecret = v,
            "Secret for the servers' gossip key. Created if missing.")
        .Add(
            "copy-pull-secrets", OptionTypes.List(Name), o => o.CopiedPullSecrets, (o, v) => o.CopiedPullSecrets = v,
            "Pull secrets to copy from the controller's namespace to agents' namespaces. Users there can read the copies.")
        .Add(
            "kube-config", OptionTypes.ExistingFile, o => o.KubeConfigFile, (o, v) => o.KubeConfigFile = v,
            "Kubeconfig file. If unset: $KUBECONFIG, then ~/.kube/config, then the pod's ServiceAccount.");

    /// <summary>The controller's Lease.</summary>
    public static OptionSet<LeadershipOptions> OfLease() => new OptionSet<LeadershipOptions>()
        .Add("leadership.lease-name", Name, o => o.LeaseName, (o, v) => o.LeaseName = v, "Lease for leader election.");

    /// <summary>The controller's Secret.</summary>
    public static OptionSet<WebhookOptions> OfSecret() => new OptionSet<WebhookOptions>()
        .Add("webhook.secret-name", Name, o => o.SecretName, (o, v) => o.SecretName = v, "Secret for the generated webhook certificate.");

    private static OptionSet<ControllerOptions> OfController() => new OptionSet<ControllerOptions>()
        .Add(
            "bind-addr", OptionTypes.Address, o => o.BindAddress, (o, v) => o.BindAddress = v,
            "Address for /health, /ready and /metrics.")
        .Add(
            "controller-deployment", Name, o => o.Deployment, (o, v) => o.Deployment = v,
            "The controller's Deployment. Its conditions and Events report installation problems.")
        .Add(
            "local-servers", OptionTypes.Switch, o => o.HasLocalServers, (o, v) => o.HasLocalServers = v,
            "Whether this installation has its own servers. Without them, pico.dev/forward, PicoCustomers and remote endpoints are unavailable.")
        .Add(
            "cluster-name", ClusterName, o => o.ClusterName, (o, v) => o.ClusterName = v,
            "Name of this workload cluster. It replaces $(CLUSTER_NAME) at the start of an endpoint ID. Requires local-servers to be false.")
        .Add(
            "service-refs", OptionTypes.Switch, o => o.ServiceRefs, (o, v) => o.ServiceRefs = v,
            "Run agents for PicoEndpoints with a serviceRef. Needs permission to create Deployments and ServiceAccounts.")
        .Add(
            "check-agents", OptionTypes.Switch, o => o.CheckAgents, (o, v) => o.CheckAgents = v,
            "Ask agents whether they are registered and can reach their services. If disabled, a PicoEndpoint is Ready once an agent's container is ready.")
        .Add(
            "gossip-key.entry", OptionTypes.Matching(
                "name", "a Secret key: letters, digits, '-', '_' and '.'",
                t => t.Length > 0 && t.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.')),
            o => o.GossipKeyEntry, (o, v) => o.GossipKeyEntry = v, "Name of the gossip key's entry in the generated Secret.")
        .Add(
            "workers", OptionTypes.Number(1, MaxWorkers), o => o.Workers, (o, v) => o.Workers = v,
            "Maximum concurrent reconciliations. The same number of workers is added for the readiness of pods.")
        .Add(
            "touch-pods", OptionTypes.Switch, o => o.TouchPods, (o, v) => o.TouchPods = v,
            "Annotate pods so agents track pod readiness and see endpoint changes immediately instead of within two minutes. "
            + "Needs permission to patch pods.")
        .Add(
            "url-template", OptionTypes.Matching("url", "a URL with {endpoint} in it", t => t.Length > 0), o => o.UrlTemplate, (o, v) => o.UrlTemplate = v,
            "URL shown in a PicoEndpoint's status. {endpoint} stands for the endpoint ID.");

    private static OptionSet<AgentTemplate> OfAgent() => new OptionSet<AgentTemplate>()
        .Add(
            "agent.probe-command", OptionTypes.Switch, o => o.HasProbeCommand, (o, v) => o.HasProbeCommand = v,
            "Probe sidecars in a service mesh with 'pico-agent probe'. Disable for images without that command. "
            + "If disabled, mesh sidecars have no probes, sidecars close connections before the application stops, "
            + "and serviceRef rollouts do not wait for a server.")
        .Add(
            "agent.image", OptionTypes.Matching("image", "a container image", t => t.Length > 0 && !t.Any(char.IsWhiteSpace)), o => o.Image, (o, v) => o.Image = v,
            "The agents' image.")
        .Add(
            "agent.image-pull-policy", OptionTypes.Choice(("Always", "Always"), ("IfNotPresent", "IfNotPresent"), ("Never", "Never")),
            o => o.ImagePullPolicy, (o, v) => o.ImagePullPolicy = v, "The agents' image pull policy.")
        .Add(
            "agent.image-pull-secrets", OptionTypes.List(Name), o => o.ImagePullSecrets, (o, v) => o.ImagePullSecrets = v,
            "Image pull secrets in each agent's namespace. The injector appends them to the pod's imagePullSecrets.")
        .Add(
            "agent.sidecar-mode", OptionTypes.Choice(("auto", false), ("native", true)), _ => false, (_, _) => { },
            "Has no effect. Agents are always injected as sidecar containers.")
        .Add(
            "agent.server", OptionTypes.Matching("url", "URLs, as for the agent's --server", t => AgentSettings.Definitions.Check("server", t) is null),
            o => o.Server, (o, v) => o.Server = v, "The servers' upstream port.")
        .RequireScheme("agent.server", _ => true)
        .RequireScheme("agent.proxy-url", _ => true)
        .Add(
            "agent.server-ca", Authorities, o => o.ServerCa, (o, v) => o.ServerCa = v,
            "CA certificates for wss:// servers, in each agent's namespace. The object can be created or changed later.", defaultText: "the system CAs")
        .Add(
            "agent.server-name", OptionTypes.Host, o => o.ServerName, (o, v) => o.ServerName = v,
            "Name that agents expect in the servers' certificate.", defaultText: "the host of that URL")
        .Add(
            "agent.config", new TextMapType("""{"log": {"level": "debug"}}"""), o => o.Config, (o, v) => o.Config = v,
            "Defaults for agent options that annotations can set, except 'server' and 'endpoints'. Annotations take precedence.", secret: true)
        .Rules(o => AgentConfigRules.Check(o).Select(problem => ("agent.config", problem)))
        .Add("agent.tolerations", AgentPlacement.Tolerations, o => o.Tolerations, (o, v) => o.Tolerations = v, "Tolerations for serviceRef agents.")
        .Add(
            "agent.node-selector", new TextMapType("""{"pool": "edge"}"""), o => o.NodeSelector, (o, v) => o.NodeSelector = v,
            "Node selector for serviceRef agents, in addition to kubernetes.io/os=linux.")
        .Add("agent.priority-class-name", Name, o => o.PriorityClassName, (o, v) => o.PriorityClassName = v, "PriorityClass for serviceRef agents.")
        .Add(
            "agent.pod-labels", new TextMapType("""{"team": "edge"}"""), o => o.PodLabels, (o, v) => o.PodLabels = v,
            "Additional labels for the pods of serviceRef agents.")
        .Add(
            "agent.pod-annotations", new TextMapType("""{"example.com/owner": "edge"}"""), o => o.PodAnnotations, (o, v) => o.PodAnnotations = v,
            "Additional annotations for the pods of serviceRef agents.")
        .Add(
            "agent.token-audience", OptionTypes.Matching("text", "the audience that servers expect", t => t.Length > 0), o => o.TokenAudience, (o, v) => o.TokenAudience = v,
            "Audience of the agents' ServiceAccount tokens.")
        .Add(
            "agent.client-audience", OptionTypes.Matching("text", "the servers' proxy.client-audience", t => t.Length > 0),
            o => o.ClientAudience, (o, v) => o.ClientAudience = v,
            "Audience of the ServiceAccount tokens for pico.dev/forward. If unset, that annotation adds no sidecar, and access.clients is invalid.")
        .Add(
            "agent.proxy-url", OptionTypes.Matching("url", "a URL, as for forward's --server", t => SharedOptions.Server.TryParse(t, out _)),
            o => o.ProxyUrl, (o, v) => o.ProxyUrl = v, "The servers' proxy port, for pico.dev/forward sidecars.")
        .Add(
            "agent.proxy-ca", Authorities, o => o.ProxyCa, (o, v) => o.ProxyCa = v,
            "CA certificates for a wss:// agent.proxy-url, in each sidecar's namespace. The object can be created or changed later.",
            defaultText: "the system CAs")
        .Add(
            "agent.proxy-name", OptionTypes.Host, o => o.ProxyName, (o, v) => o.ProxyName = v,
            "Name that sidecars expect in the proxy port's certificate.", defaultText: "the host of that URL")
        .Add(
            "agent.token-lifetime", OptionTypes.Duration(TimeSpan.FromMinutes(10), TimeSpan.FromDays(1)), o => o.TokenLifetime, (o, v) => o.TokenLifetime = v,
            "Lifetime of the agents' tokens, which renew automatically. For sidecars, it is extended to cover the pod's grace period.")
        .Add(
            "agent.port", OptionTypes.Number(1024, ushort.MaxValue), o => o.Port, (o, v) => o.Port = v,
            "The agents' listening port. If another container declares it, the next port is used.")
        .Add(
            "agent.run-as-user", OptionTypes.Number(0, int.MaxValue), o => o.RunAsUser, (o, v) => o.RunAsUser = v,
            "The agents' user ID. If 0, the image or platform decides.")
        .Add("agent.cpu-request", OptionalQuantity, o => o.CpuRequest, (o, v) => o.CpuRequest = v, "CPU request per agent.")
        .Add("agent.cpu-limit", OptionalQuantity, o => o.CpuLimit, (o, v) => o.CpuLimit = v, "CPU limit per agent.")
        .Add("agent.memory-request", OptionalQuantity, o => o.MemoryRequest, (o, v) => o.MemoryRequest = v, "Memory request per agent.")
        .Add("agent.memory-limit", OptionalQuantity, o => o.MemoryLimit, (o, v) => o.MemoryLimit = v, "Memory limit per agent.");

    private static OptionSet<RemoteOptions> OfRemote() => new OptionSet<RemoteOptions>()
        .Add(
            "remote.server-labels", OptionTypes.List(OptionTypes.Matching("label", "a label such as app=pico", t => t.Split('=') is [{ Length: > 0 }, _] && !t.Contains('!', StringComparison.Ordinal))),
            o => o.ServerLabels, (o, v) => o.ServerLabels = v,
            "Labels that remote endpoints' Services use to select server pods. The pods also need pico.dev/service-ports=true. "
            + "If unset, remote endpoints are disabled.")
        .Add(
            "remote.token-file", SharedOptions.File, o => o.TokenFile, (o, v) => o.TokenFile = v,
            "Token for the servers' admin port: the controller's ServiceAccount token with the audience pico-admin.")
        .Add(
            "remote.certificate-file", SharedOptions.File, o => o.CertificateFile, (o, v) => o.CertificateFile = v,
            "The certificate (PEM) that the servers' admin port must present. If unset, the controller uses plain HTTP.")
        .Add(
            "remote.default-from", NetworkPeers.OptionType, o => o.DefaultFrom, (o, v) => o.DefaultFrom = v,
            "Who may connect to a remote endpoint's Service if 'from' is unset. Applies only while remote.network-policy exists.",
            defaultText: "every pod")
        .Add(
            "remote.network-policy", Name, o => o.NetworkPolicy, (o, v) => o.NetworkPolicy = v,
            "The NetworkPolicy that isolates the servers. While it exists, the controller writes a policy for each Service's port.")
        .Add(
            "remote.ip-family-policy",
            OptionTypes.Choice(("SingleStack", "SingleStack"), ("PreferDualStack", "PreferDualStack"), ("RequireDualStack", "RequireDualStack")),
            o => o.IpFamilyPolicy, (o, v) => o.IpFamilyPolicy = v,
            "The ipFamilyPolicy for remote endpoints' Services, including existing ones.", defaultText: "each Service keeps its own");

    private static OptionSet<WebhookOptions> OfWebhook() => new OptionSet<WebhookOptions>()
        .Add(
            "webhook.bind-addr", OptionTypes.OptionalAddress, o => o.BindAddress, (o, v) => o.BindAddress = v,
            "HTTPS address of the webhook that injects agents.")
        .Add(
            "webhook.certificate-file", SharedOptions.File, o => o.CertificateFile, (o, v) => o.CertificateFile = v,
            "The webhook's certificate chain (PEM). Reloaded on change. If unset, the controller generates and rotates one.")
        .Add("webhook.key-file", SharedOptions.File, o => o.KeyFile, (o, v) => o.KeyFile = v, "The webhook's private key (PEM).")
        .Include(OfSecret(), o => o)
        .Add("webhook.service-name", Name, o => o.ServiceName, (o, v) => o.ServiceName = v, "The webhook's Service.")
        .Add(
            "webhook.configuration-name", Name, o => o.ConfigurationName, (o, v) => o.ConfigurationName = v,
            "MutatingWebhookConfiguration whose CA bundle the controller maintains.")
        .Add(
            "webhook.certificate-lifetime", OptionTypes.Duration(TimeSpan.FromMinutes(1), TimeSpan.FromDays(3650)), o => o.CertificateLifetime,
            (o, v) => o.CertificateLifetime = v, "Lifetime of generated certificates. They are renewed when one third remains.")
        .Add(
            "webhook.drain-delay", OptionTypes.Duration(TimeSpan.Zero, TimeSpan.FromSeconds(20)), o => o.DrainDelay, (o, v) => o.DrainDelay = v,
            "How long the webhook keeps serving at shutdown, so injection continues while the API server switches over.")
        .Add(
            "webhook.excluded-namespaces", OptionTypes.List(Name), o => o.ExcludedNamespaces, (o, v) => o.ExcludedNamespaces = v,
            "Namespaces excluded from injection, in addition to kube-system.");

    private static OptionSet<LeadershipOptions> OfLeadership() => OfLease()
        .Add(
            "leadership.lease-duration", OptionTypes.Duration(Second), o => o.LeaseDuration, (o, v) => o.LeaseDuration = v,
            "Another controller takes over if the lease is not renewed for this long.")
        .Add(
            "leadership.renew-deadline", OptionTypes.Duration(Second), o => o.RenewDeadline, (o, v) => o.RenewDeadline = v,
            "The leader stops working if it cannot renew its lease for this long.")
        .Add(
            "leadership.retry-period", OptionTypes.Duration(TimeSpan.FromMilliseconds(100)), o => o.RetryPeriod, (o, v) => o.RetryPeriod = v,
            "Interval between attempts to renew or acquire the lease.");
}

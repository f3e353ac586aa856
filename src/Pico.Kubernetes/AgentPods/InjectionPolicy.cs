using k8s.Models;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.AgentPods;

/// <summary>Which pods get a sidecar. The webhook and the controller's audit ask the same question here.</summary>
internal sealed class InjectionPolicy(IReadOnlyList<string> excludedNamespaces, bool hasLocalServers = true)
{
    private const string NoServers =
        $"{ForwardAnnotation.Name} requires servers in the same cluster, but Pico is installed with server.enabled=false. Run the pod in the server cluster";

    /// <summary>The policy of a controller with these options.</summary>
    public static InjectionPolicy Of(ControllerOptions options) => new(options.Webhook.ExcludedNamespaces, options.HasLocalServers);

    /// <summary>Why a pod that asks for a sidecar gets none, in words for people; null if it gets one.</summary>
    public Obstacle? Obstacle(string @namespace, InjectionWish wish)
    {
        if (@namespace == "kube-system" || excludedNamespaces.Contains(@namespace))
            return new(SkipReason.ExcludedNamespace, $"the namespace {@namespace} is excluded from injection");
        if (wish.NeedsLocalServers && !hasLocalServers)
            return new(SkipReason.NoServers, NoServers);
        return wish.Obstacle;
    }

    /// <summary>True if the pod is one of Pico's own, or has its agent already.</summary>
    public static bool IsSettled(V1Pod pod) =>
        pod.Metadata.Labels is { } labels && (labels.ContainsKey(PicoNames.Component) || labels.ContainsKey(PicoNames.Agent))
        || SidecarLayout.Agent.Find(pod.Spec) is not null;
}

using k8s.Models;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Cache;

/// <summary>What the controller keeps of a Deployment, StatefulSet or DaemonSet whose pods are meant to have an agent.</summary>
/// <param name="Target">Which one it is.</param>
/// <param name="Misplaced">Annotations that stand on it instead of its pods, as YAML; empty if none do.</param>
/// <param name="Refusal">Why its pods are refused, if its status says so.</param>
/// <param name="LacksPods">True if it has too few pods, and only an Event can say why.</param>
internal sealed record Workload(EventTarget Target, string Misplaced, string? Refusal, bool LacksPods)
{
    /// <summary>The labels of its pods if they ask for an agent; otherwise null.</summary>
    public IReadOnlyDictionary<string, string>? AgentLabels { get; private init; }

    /// <summary>True if it is scaled to zero.</summary>
    public bool HasNoReplicas { get; private init; }

    /// <summary>True if its pods ask for an agent, and the selector of a PicoEndpoint of its namespace matches them.</summary>
    public bool IsSelectedBy(PicoEndpoint endpoint) =>
        AgentLabels is not null && endpoint.Spec.Selector is { } selector && LabelSelectors.Matches(selector, AgentLabels);

    /// <summary>Null if its pods ask for no agent, and nothing is wrong with it that concerns Pico.</summary>
    public static Workload? Of(V1Deployment item) => Of(
        ResourceTypes.Deployments.Kind, item.Metadata, item.Spec?.Template,
        GatewayState.Of(item).Trouble is { Length: > 0 } refusal ? refusal : null, false, item.Spec?.Replicas);

    /// <inheritdoc cref="Of(V1Deployment)"/>
    public static Workload? Of(V1StatefulSet item) =>
        Of(ResourceTypes.StatefulSets.Kind, item.Metadata, item.Spec?.Template, null, (item.Status?.Replicas ?? 0) < item.Spec?.Replicas, item.Spec?.Replicas);

    /// <inheritdoc cref="Of(V1Deployment)"/>
    public static Workload? Of(V1DaemonSet item) => Of(
        ResourceTypes.DaemonSets.Kind, item.Metadata, item.Spec?.Template, null,
        item.Status is not { CurrentNumberScheduled: > 0 } status || status.CurrentNumberScheduled < status.DesiredNumberScheduled);

    private static Workload? Of(string kind, V1ObjectMeta metadata, V1PodTemplateSpec? template, string? refusal, bool lacksPods, int? replicas = null)
    {
        if (metadata.Labels?.ContainsKey(PicoNames.Component) == true)
            return null;
        var pod = new V1Pod { Metadata = template?.Metadata ?? new(), Spec = template?.Spec ?? new() { Containers = [] } };
        var hasAgent = InjectionWish.Of(pod).CanBeGranted || InjectionWish.OfForwarder(pod).CanBeGranted
            || pod.Metadata.Labels?.ContainsKey(PicoNames.Agent) == true;
        var misplaced = string.Join(", ", Settings(metadata).ExceptBy(Settings(pod.Metadata).Select(s => s.Key), s => s.Key).Select(s => $"{s.Key}: \"{s.Value}\""));
        var workload = new Workload(new(ResourceTypes.Deployments.ApiVersion, kind, ObjectKey.Of(metadata), metadata.Uid ?? ""), misplaced, hasAgent ? refusal : null, hasAgent && lacksPods);
        if (InjectionWish.Of(pod).Asks)
            return workload with { AgentLabels = (pod.Metadata.Labels ?? new Dictionary<string, string>()).AsReadOnly(), HasNoReplicas = replicas == 0 };
        return workload is { Misplaced.Length: 0, Refusal: null, LacksPods: false } ? null : workload;
    }

    private static IEnumerable<KeyValuePair<string, string>> Settings(V1ObjectMeta metadata) =>
        (metadata.Annotations?.Where(a => IsForPods(a.Key)) ?? []).Concat(metadata.Labels?.Where(l => l.Key == PicoNames.Inject) ?? []);

    // The controller itself writes MadeFor on the Deployments of its agents.
    private static bool IsForPods(string annotation) => annotation.StartsWith(PicoNames.Prefix, StringComparison.Ordinal) && annotation != PicoNames.MadeFor;
}

/// <summary>An Event <c>FailedCreate</c> of a StatefulSet or DaemonSet, which have no condition for pods that are refused.</summary>
internal sealed record FailedCreate(string WorkloadUid, string Message, DateTime? At)
{
    /// <summary>Null if the Event is about something else.</summary>
    public static FailedCreate? Of(Corev1Event item) =>
        item.InvolvedObject is { Kind: "StatefulSet" or "DaemonSet" } workload ? new(workload.Uid, item.Message, item.LastTimestamp) : null;
}

using k8s.Models;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.AgentPods;

/// <summary>Whether a pod asks for a sidecar, and whether it is one that can have it.</summary>
/// <param name="Asks">By <see cref="PicoNames.Inject"/> as label or annotation, by <see cref="PicoNames.Endpoints"/>, or by a misspelt attempt at either.</param>
/// <param name="Obstacle">Why it cannot have it; null if it can.</param>
internal readonly record struct InjectionWish(bool Asks, Obstacle? Obstacle)
{
    /// <summary>An annotation that stored pods may have, and that the injector no longer writes: their namespace had no room for the agent.</summary>
    public const string Skipped = PicoNames.Prefix + "skipped";

    private const string OsLabel = "kubernetes.io/os";

    public static readonly InjectionWish None = new(false, null);

    /// <summary>True if the sidecar works only with servers in the same cluster.</summary>
    public bool NeedsLocalServers { get; private init; }

    public bool CanBeGranted => Asks && Obstacle is null;

    public static InjectionWish Of(V1Pod pod)
    {
        var inject = InjectOf(pod);
        var asks = inject switch
        {
            "false" => false,
            "true" => true,
            _ => inject is not null || Value(pod.Metadata.Annotations, PicoNames.Endpoints) is not null,
        };
        if (asks)
            return new(true, ObstacleOf(pod));
        return inject is null && AnnotationAdvice.FailedAttempt(pod.Metadata.Annotations, pod.Metadata.Labels) is { } advice ? new(true, new(SkipReason.UnclearWish, advice)) : None;
    }

    /// <summary>The same for the forwarder, which <see cref="PicoNames.Inject"/> does not concern. A pod that has it asks for nothing.</summary>
    public static InjectionWish OfForwarder(V1Pod pod)
    {
        if (SidecarLayout.Forwarder.Find(pod.Spec) is not null || Value(pod.Metadata.Labels, PicoNames.Component) is not null)
            return None;
        if (Value(pod.Metadata.Annotations, ForwardAnnotation.Name) is not null)
            return new(true, ObstacleOfForwarder(pod)) { NeedsLocalServers = true };
        var advice = AnnotationAdvice.FailedAttemptToForward(pod.Metadata.Annotations, pod.Metadata.Labels);
        return advice is null ? None : new(true, new(SkipReason.UnclearWish, advice));
    }

    /// <summary>The error for a value of <see cref="PicoNames.Inject"/> that is neither true nor false; null for any other pod.</summary>
    public static string? FindUnclearValue(V1Pod pod) => InjectOf(pod) is { } inject and not ("true" or "false")
        ? $"{PicoNames.Inject} is \"{inject}\": expected \"true\" or \"false\""
        : null;

    private static string? InjectOf(V1Pod pod) => Value(pod.Metadata.Annotations, PicoNames.Inject) ?? Value(pod.Metadata.Labels, PicoNames.Inject);

    private static Obstacle? ObstacleOfForwarder(V1Pod pod)
    {
        if (pod.Spec.HostNetwork == true)
            return new(SkipReason.HostNetwork, "it uses the host network, where every process on the node could use its forwarded ports");
        if (IsForWindows(pod.Spec))
            return new(SkipReason.Windows, "it runs on Windows, and the sidecar's image is for Linux");
        if (SidecarLayout.Forwarder.WasRemovedFrom(pod.Spec))
            return OfRemoval(SidecarLayout.Forwarder);
        return pod.Spec.Volumes?.FirstOrDefault(v => SidecarLayout.Forwarder.HasVolume(v.Name)) is { } volume
            ? new(SkipReason.NameTaken, $"its volume {volume.Name} has a name reserved for the sidecar: rename the volume")
            : OfMirror(pod);
    }

    private static Obstacle? ObstacleOf(V1Pod pod)
    {
        if (FindUnclearValue(pod) is { } unclear)
            return new(SkipReason.UnclearWish, unclear);
        if (pod.Spec.HostNetwork == true)
            return new(SkipReason.HostNetwork, "it uses the host network, where its agent could be mistaken for another pod's: "
                + "expose it through a PicoEndpoint with serviceRef");
        if (IsForWindows(pod.Spec))
            return new(SkipReason.Windows, "it runs on Windows, and the agent's image is for Linux: expose it through a PicoEndpoint with serviceRef");
        if (SidecarLayout.Agent.WasRemovedFrom(pod.Spec))
            return OfRemoval(SidecarLayout.Agent);
        if (pod.Spec.Volumes?.FirstOrDefault(v => SidecarLayout.IsAgentVolume(v.Name)) is { } volume)
            return new(SkipReason.NameTaken, $"its volume {volume.Name} has a name reserved for the agent: rename the volume");
        if (Value(pod.Metadata.Annotations, Skipped) is { } shortage)
            return new(SkipReason.NoRoom, shortage);
        return OfMirror(pod);
    }

    // The sidecar's volumes are still there, so their names are taken.
    private static Obstacle OfRemoval(SidecarLayout sidecar) => new(
        SkipReason.NameTaken,
        $"its container {sidecar.Container} was removed after injection, by a later admission webhook or in a copy such as kubectl debug's: "
        + "make that webhook or command keep the container, and recreate the pod");

    private static Obstacle? OfMirror(V1Pod pod) => Value(pod.Metadata.Annotations, "kubernetes.io/config.mirror") is not null
        ? new(SkipReason.MirrorPod, "it is the mirror of a static pod, which the kubelet creates without calling admission webhooks")
        : null;

    private static bool IsForWindows(V1PodSpec pod) =>
        pod.Os?.Name == "windows"
        || (pod.NodeSelector?.Any(s => s is { Key: OsLabel or "beta." + OsLabel, Value: "windows" } or { Key: "node.kubernetes.io/windows-build" }) ?? false)
        || (pod.Affinity?.NodeAffinity?.RequiredDuringSchedulingIgnoredDuringExecution?.NodeSelectorTerms is { Count: > 0 } terms
            && terms.All(t => (t.MatchExpressions ?? []).Any(ExcludesLinux)));

    private static bool ExcludesLinux(V1NodeSelectorRequirement requirement) =>
        requirement is { Key: OsLabel or "beta." + OsLabel, Values: { } systems } && requirement.OperatorProperty == (systems.Contains("linux") ? "NotIn" : "In");

    private static string? Value(IDictionary<string, string>? values, string key) => values is not null && values.TryGetValue(key, out var value) ? value : null;
}

using k8s.Models;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Cache;

/// <summary>Compares a pod's annotations with what its sidecars got when the pod was created. Later edits do not reach them.</summary>
internal static class AnnotationDrift
{
    private const string Remedy = "Recreate the pod to apply the change. If a workload owns the pod, change the workload's pod template.";

    /// <summary>The endpoints that the pod's agent was started with, in the annotation's syntax; empty if there are none.</summary>
    public static string EndpointsOf(V1Pod pod) => OptionOf(SidecarLayout.Agent.Find(pod.Spec), "endpoints");

    /// <summary>A warning for each injected sidecar whose annotation was added, changed or removed afterwards.</summary>
    public static IReadOnlyList<string> Find(V1Pod pod, ClusterName clusterName) => [.. new[] { OfAgent(pod, clusterName), OfForwarder(pod) }.OfType<string>()];

    private static string? OfAgent(V1Pod pod, ClusterName clusterName)
    {
        // A sidecar that its user wrote may have the label, and owes nothing to an annotation.
        var isInjected = pod.GetLabel(PicoNames.Agent) == PicoNames.Sidecar && OptionOf(SidecarLayout.Agent.Find(pod.Spec), "drain-key").Length > 0;
        var exposed = EndpointsOf(pod);
        var written = pod.GetAnnotation(PicoNames.Endpoints)?.Trim() ?? "";
        var wanted = clusterName.ResolveAll(EndpointsAnnotation.Resolve(written, pod.Spec, pod.Namespace() ?? "").Endpoints).Endpoints;
        if (!isInjected || exposed == wanted || (exposed.Length == 0 && WasInvalid(pod, PicoNames.Endpoints)))
            return null;
        var cause = ClusterName.IsIn(written) ? $"{PicoNames.Endpoints} or the chart's value clusterName" : PicoNames.Endpoints;
        return Explain(cause, wanted, exposed.Length > 0 ? $"still exposes {exposed}" : $"does not expose {wanted} yet");
    }

    private static string? OfForwarder(V1Pod pod)
    {
        if (pod.GetLabel(PicoNames.Forwarder) != PicoNames.Sidecar || SidecarLayout.Forwarder.Find(pod.Spec)?.Args is not ["forward", ..] arguments)
            return null;
        var wanted = pod.GetAnnotation(ForwardAnnotation.Name)?.Trim() ?? "";
        var ports = ForwardAnnotation.Parse(wanted, pod.Namespace() ?? "", []).Select(ForwardAnnotation.Write).ToHashSet();
        var forwarded = arguments.Skip(1).ToList();
        // The injector leaves out the ports that are not allowed.
        var isApplied = WasInvalid(pod, ForwardAnnotation.Name) ? ports.IsSupersetOf(forwarded) : ports.SetEquals(forwarded);
        return isApplied ? null : Explain(ForwardAnnotation.Name, wanted, $"still forwards {string.Join(',', forwarded)}");
    }

    private static string Explain(string annotation, string value, string effect) =>
        $"The annotation {annotation} was {(value.Length > 0 ? "changed" : "removed")} after the pod was created. The pod {effect}. {Remedy}";

    private static bool WasInvalid(V1Pod pod, string annotation) =>
        pod.GetAnnotation(PicoNames.Problems)?.Contains($"{annotation}:", StringComparison.Ordinal) == true;

    // The injector escapes what Kubernetes would take for a reference to a variable.
    private static string OptionOf(V1Container? container, string name)
    {
        var variable = AgentOptionRules.Variable(name);
        return container?.Env?.FirstOrDefault(each => each.Name == variable)?.Value?.Replace("$$(", "$(", StringComparison.Ordinal) ?? "";
    }
}

using Pico.Kubernetes.Checking;
using Pico.Kubernetes.Injecting;
using Pico.Kubernetes.Reconciling;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Auditing;

/// <summary>Tells, by Events on a pod, why it has no agent or why its agent does not work.</summary>
internal sealed class PodAuditor(ClusterView view, ControllerOptions options, ApiVersion version, EventRecorder events)
{
    private readonly InjectionPolicy _policy = new(options.Webhook.ExcludedNamespaces);

    /// <summary>How many live pods should have an agent and have none.</summary>
    public int CountMissed() => view.Pods.All().Count(IsMissed);

    /// <summary>True if the webhook should have given the pod an agent.</summary>
    public bool IsMissed(AgentPod pod) => IsWithoutAgent(pod) && view.Releases.Serves(pod.Key.Namespace) && Obstacle(pod) is null;

    /// <summary>What to do about a pod whose agent's image cannot be pulled.</summary>
    public string AdviceOnImage(AgentPod pod)
    {
        var what = $"The agent's image {pod.UnpulledImage} of pod {pod.Key} cannot be pulled.";
        return pod.Agent == PicoNames.Gateway
            ? $"{what} Correct images.agent or images.agentPullSecrets."
            : $"{what} New pods get {options.Agent.Image}, unless they have {PicoNames.Prefix}image. A pod keeps its image and pull secrets, so once images.agent and "
                + $"images.agentPullSecrets are right, run: kubectl delete pod {pod.Key.Name} --namespace {pod.Key.Namespace}";
    }

    /// <summary>Why the servers refuse an endpoint of the pod's annotation; null if they do not.</summary>
    public string? RefusalOf(AgentPod pod, string endpointId)
    {
        if (view.ReportOf(pod) is { Endpoints: not null } report)
            return report.FaultOf(endpointId) is { Reason: Fault.Refused } fault ? fault.Text : null;
        return !pod.HasOwnToken && pod.Server.Length == 0 && view.Claims.Owner(endpointId) is { } owner && owner.Key.Namespace != pod.Key.Namespace
            ? $"a PicoEndpoint of another namespace has the endpoint ID {endpointId}"
            : null;
    }

    /// <summary>Looks at one pod.</summary>
    public void Audit(ObjectKey key)
    {
        if (view.Pods.Get(key) is not { IsLive: true } pod || !view.Releases.Serves(key.Namespace))
            return;
        var target = EventTarget.Of(pod);
        if (pod.Problems.Length > 0)
            events.Warning(target, "InvalidAnnotation", $"Not followed, defaults stand instead: {pod.Problems}. Correct it in the pod's template.");
        if (pod.UnpulledImage.Length > 0)
            events.Warning(target, nameof(ProblemKind.ImageNotPulled), AdviceOnImage(pod));
        foreach (var id in pod.EndpointIds)
        {
            if (RefusalOf(pod, id) is { } refusal)
                events.Warning(target, Fault.Refused, $"The pod gets no requests: {refusal}. Give an ID of your own, such as {PicoNames.Endpoints}: \"{key.Namespace}-{id}/PORT\".");
        }

        if (!IsWithoutAgent(pod))
            return;
        if (Obstacle(pod) is { } obstacle)
            events.Warning(target, "InjectionSkipped", $"The pod asks for an agent and has none: {obstacle}.");
        else
            events.Warning(target, "InjectionMissed", "The pod asks for an agent and was made without one, while the webhook was not reached: make it anew. If that does not help, see the Events of Pico's controller.");
    }

    private static bool IsWithoutAgent(AgentPod pod) => pod is { Agent.Length: 0, IsLive: true } && pod.Wish.Asks && !pod.Labels.ContainsKey(PicoNames.Component);

    private string? Obstacle(AgentPod pod) =>
        _policy.Obstacle(pod.Key.Namespace, pod.Wish, pod.IsOfJob, version.ForSidecars)?.Text ?? view.Releases.WhyNotSelected(pod.Key.Namespace);
}

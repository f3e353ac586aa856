using Pico.Core.Net;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Endpoints.Sidecars;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Endpoints;

/// <summary>Whether a request for a PicoEndpoint would be answered: the content of the condition Ready.</summary>
/// <param name="Reason">The condition's reason.</param>
/// <param name="Message">The condition's message.</param>
/// <param name="Serving">The agents that would answer.</param>
/// <param name="Agents">All live agents.</param>
internal sealed record EndpointReadiness(string Reason, string Message, int Serving, int Agents)
{
    /// <summary>The reason until the first agent has been asked.</summary>
    public const string Checking = "Checking";

    /// <summary>The reason while an agent waits for another container of its pod, or for a readiness gate.</summary>
    public const string PodNotReady = "PodNotReady";

    private const string AgentsNotReady = "AgentsNotReady";
    private const string ImageNotPulled = "ImageNotPulled";

    // The kubelet's reason while it mounts a pod's volumes.
    private const string ContainerCreating = "ContainerCreating";

    /// <summary>A warning if old agents work, and a new one is refused, lacks its image or keeps failing to connect; otherwise null.</summary>
    public string? BlockedRollout { get; private init; }

    /// <summary>Not ready, for the reason of the condition Programmed.</summary>
    public static EndpointReadiness NotProgrammed(Programming programming, int agents) => new(programming.Reason, programming.Message, 0, agents);

    /// <summary>Judges by what the view knows now.</summary>
    public static EndpointReadiness Of(PicoEndpoint endpoint, Programming programming, ClusterView view, bool asksAgents)
    {
        var agents = view.EndpointPods.PodsOf(endpoint).Where(p => programming.Reason != Programming.NotAccepted && p.IsLive && p.Serves(endpoint))
            .OrderBy(p => p.Key.Name, StringComparer.Ordinal).Select(p => Judge(p, endpoint, view, asksAgents)).ToList();
        // Agents that run go on serving when their Deployment cannot be changed.
        if (!programming.IsDone && !(agents.Count > 0 && programming.Reason == Programming.Refused))
            return NotProgrammed(programming, agents.Count);
        if (view.BackendsOf(endpoint) is { HasReady: false })
            return new("NoEndpoints", $"The Service {endpoint.Spec.ServiceRef!.Name} has no ready pods: check its selector and its pods.", 0, agents.Count);
        if (agents.Count == 0)
            return WithoutAgents(endpoint, view);

        var serving = agents.FindAll(a => a.Fault is null);
        var awaited = FindAwaited(agents);
        var failing = awaited ?? FindFailing(agents);
        var why = failing is null ? "" : $" Pod {failing.Pod.Key.Name}: {failing.Fault!.Text}.";
        if (awaited is not null)
            why = $" The rollout is waiting for pod {awaited.Pod.Key.Name}: {awaited.Fault!.Text}. Old agents serve in the meantime.";
        else if (endpoint.IsForService && view.GatewayOf(endpoint)?.Trouble is { Length: > 0 } refusal)
            why += $" The agents' Deployment cannot create pods: {refusal.TrimEnd('.')}.";
        if (FindUnrestricted(agents, endpoint, view) is { } open)
            why += $" Pod {open.Key.Name} still admits clients that spec.access excludes: delete it if this persists.";

        var (reason, summary, doubt) = Summarize(serving, agents.Count, failing);
        return new(reason, summary + why + doubt, serving.Count, agents.Count) { BlockedRollout = IsBlocked(awaited, view) ? why.TrimStart() : null };
    }

    private static (string Reason, string Summary, string Doubt) Summarize(List<Judged> serving, int total, Judged? failing)
    {
        var count = $"{serving.Count} of {total} {(total == 1 ? "agent is" : "agents are")} ready.";
        if (serving.Count == 0)
            return (failing!.Fault!.Reason, count, "");
        if (serving.Exists(a => a.Doubt.Length == 0))
            return ("AgentsReady", count, "");
        // An agent's pod stays ready when its tunnel fails.
        if (serving.TrueForAll(a => a.IsSilent))
        {
            count = $"{serving.Count} of {total} {(total == 1 ? "pod is" : "pods are")} ready, "
                + "but the controller cannot tell whether the agents are connected.";
        }

        return ("NotVerified", count, $" Pod {serving[0].Pod.Key.Name}: {serving[0].Doubt}.");
    }

    // Servers enforce their own cluster's resources themselves.
    private static AgentPod? FindUnrestricted(List<Judged> agents, PicoEndpoint endpoint, ClusterView view)
    {
        if (view.Remote.HasServers && endpoint.Spec.Server is null)
            return null;
        return agents.Select(agent => agent.Pod).FirstOrDefault(pod => pod.Access is { } access && LacksRestriction(access));

        bool LacksRestriction(GatewayAccess access) =>
            access.IsLooserThan(endpoint.Spec) && access.Restriction != AgentConfigWriter.RestrictionFor(access, endpoint.Spec);
    }

    private static string? FindObstacle(AgentPod pod) => pod switch
    {
        { Address: null } => null,
        { ReadyMark: "false", UnreadyContainer: { } container } => $"its container {container} is not ready",
        { ReadyMark: "gated", UnmetGate: { } gate } => $"it has not passed its readiness gate {gate}",
        _ => null,
    };

    // After a change of the ID, the old agents work, but have never loaded the new one.
    // Of several new pods, one that has only not started yet says the least.
    private static Judged? FindAwaited(List<Judged> agents)
    {
        var working = agents.FindAll(a => a.Pod.IsReady && a.Fault?.Reason is null or Fault.NotLoaded);
        var awaited = agents.FindAll(a => working.Exists(old => IsWaitingToReplace(a.Pod, old.Pod)));
        return awaited.Find(a => a.Fault!.Reason != AgentsNotReady) ?? awaited.FirstOrDefault();
    }

    // An old agent that fails for lack of the CA would hide why the new ones, which have it, do not start.
    private static Judged? FindFailing(List<Judged> agents) =>
        agents.Find(a => a.Fault?.Reason == Checking) ?? agents.Find(a => a.MayLackCa) ?? agents.Find(a => a.Fault is not null);

    private static bool IsBlocked(Judged? awaited, ClusterView view) =>
        awaited is not null && (IsLasting(awaited.Fault!) || view.ReportOf(awaited.Pod) is { HasFailedBefore: true });

    // Of the service's faults, only a failed TLS handshake keeps a new agent unready.
    private static bool IsLasting(Fault fault) =>
        fault is { Reason: Fault.Refused or ImageNotPulled } or { Reason: Fault.Unreachable, Code: not (ConnectFailure.Unreachable or ConnectFailure.Other) };

    private static bool IsWaitingToReplace(AgentPod pod, AgentPod old) =>
        pod is { Agent: PicoNames.Gateway, IsReady: false } && pod.Created >= old.Created && RevisionOf(pod) != RevisionOf(old);

    private static string? RevisionOf(AgentPod pod) => pod.Labels.GetValueOrDefault("pod-template-hash");

    private static Judged Judge(AgentPod pod, PicoEndpoint endpoint, ClusterView view, bool asksAgents)
    {
        var (endpointId, report) = (endpoint.Spec.EndpointId!, view.ReportOf(pod));
        var hasOwnServer = endpoint.IsForService ? endpoint.Spec.Server is not null : pod.Server.Length > 0;
        var doubt = report?.Doubt ?? "";
        var fault = pod.UnpulledImage.Length > 0 ? new(ImageNotPulled, $"the agent image {pod.UnpulledImage} cannot be pulled") : report?.FaultOf(endpointId);
        // Clients may have been listed since the agent registered. For servers elsewhere, the controller cannot see that.
        if (fault is { Reason: Fault.NoKeys } && (hasOwnServer || !view.Remote.HasServers))
            (doubt, fault) = ($"unless the servers list clients for it, {fault.Text}", null);
        else if (fault is { Reason: Fault.NoKeys } && endpoint.Spec.HasClients)
            fault = null;
        if (FindObstacle(pod) is { } obstacle && fault?.Reason is not (Fault.NotConnected or Fault.Refused))
            fault = new(PodNotReady, obstacle);
        var unmountedCa = pod.Trouble == ContainerCreating ? endpoint.Spec.ServiceCa : null;
        if (!pod.IsReady)
            fault ??= new(AgentsNotReady, unmountedCa is null ? pod.Trouble : AgentAdvice.ForUnmountedCa(unmountedCa));
        else if (report is null && asksAgents && pod.Address is not null)
            fault ??= new(Checking, "its agent has not been checked yet");
        if (fault is not null)
            fault = fault with { Text = AgentAdvice.Explain(fault, endpoint, hasOwnServer) };
        return new(pod, fault, doubt, IsSilent: report is { Endpoints: null }, MayLackCa: unmountedCa is not null);
    }

    private static EndpointReadiness WithoutAgents(PicoEndpoint endpoint, ClusterView view)
    {
        if (!endpoint.IsForService)
            return new("NoAgents", ExplainNoSidecars(endpoint, view), 0, 0);
        var refusal = view.GatewayOf(endpoint)?.Trouble ?? "";
        return refusal.Length > 0
            ? new(Programming.Refused, $"The agent's Deployment has no pods: {refusal}", 0, 0)
            : new("NoAgents", "The agent's Deployment has no pods yet.", 0, 0);
    }

    // The view has only the pods and workloads that ask for a sidecar.
    private static string ExplainNoSidecars(PicoEndpoint endpoint, ClusterView view)
    {
        var pods = view.EndpointPods.PodsOf(endpoint);
        if (pods.Where(pod => pod.IsLive && pod.Wish.Asks).Select(pod => pod.Key.Name).Min(StringComparer.Ordinal) is { } missed)
            return $"The pod {missed} requests an agent, but was created without one. For the cause and the remedy, run: {Describe("Pod", missed)}";

        var workload = view.Workloads.SelectMany(store => store.In(endpoint.Key.Namespace)).Where(each => each.IsSelectedBy(endpoint))
            .OrderBy(each => each.HasNoReplicas).ThenBy(each => each.Target.Key.Name, StringComparer.Ordinal).FirstOrDefault();
        if (workload is { Target: { Kind: var kind, Key.Name: var name } })
        {
            return workload.HasNoReplicas
                ? $"The {kind} {name} has 0 replicas: scale it up."
                : $"The {kind} {name} requests agents, but none of its pods has an agent yet. If this persists, run: {Describe(kind, name)}";
        }

        return Array.Exists(pods, pod => pod.Serves(endpoint))
            ? "The selected pods that have an agent are terminating or have finished: start a new pod."
            : "No pod matches spec.selector, or no matching pod requests an agent: check spec.selector, "
                + $"and create the pods with the label or annotation {PicoNames.Inject}: \"true\".";

        string Describe(string type, string objectName) => $"kubectl describe {type.ToLowerInvariant()} {objectName} --namespace {endpoint.Key.Namespace}";
    }

    private sealed record Judged(AgentPod Pod, Fault? Fault, string Doubt, bool IsSilent, bool MayLackCa);
}

using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.Auditing;

/// <summary>Finds annotated endpoint IDs that the servers refuse, or that several namespaces serve. Only the operator's problems list the namespaces.</summary>
internal sealed class EndpointIdAuditor(ClusterView view, ControllerOptions options, EventRecorder events)
{
    // Servers in another cluster cannot see this cluster's PicoEndpoints, so a claim protects nothing there.
    private readonly bool _usesLocalServers = options.HasLocalServers && Release.Behind(options.Agent.Server).Length > 0;

    /// <summary>Records Events for the tenants, and returns the problems for the operator.</summary>
    /// <param name="pods">The release's live pods.</param>
    public IEnumerable<Problem> Audit(AgentPod[] pods)
    {
        var endpoints = pods.SelectMany(p => p.EndpointIds, (pod, id) => (Id: id, Pod: pod)).GroupBy(s => (s.Id, s.Pod.Server), s => s.Pod);
        foreach (var annotated in endpoints)
        {
            var (id, server) = annotated.Key;
            if (AuditRefusals(id, annotated) is { } taken)
                yield return taken;
            if (AuditSharing(id, server, [.. annotated.Where(p => IsServing(p, id))]) is { } shared)
                yield return shared;
        }
    }

    private Problem? AuditRefusals(string id, IEnumerable<AgentPod> pods)
    {
        var owner = view.Claims.Owner(id);
        var displaced = new List<AgentPod>();
        foreach (var pod in pods)
        {
            if (RefusalOf(pod, id) is not { } refusal)
                continue;
            var isDisplaced = IsShutOutBy(owner, pod);
            events.Warning(EventTarget.Of(pod), Fault.Refused, $"The pod gets no requests: {refusal}. {Advise(pod, id, isDisplaced)}");
            if (isDisplaced)
                displaced.Add(pod);
        }

        if (displaced.Count == 0)
            return null;
        // Younger pods may be newcomers, or the displaced team's replacements. So they count, but are no reason to delete the claim.
        var werePodsFirst = !owner!.IsRemote && displaced.Exists(p => p.Created < owner.ClaimedSince);
        var remedy = werePodsFirst
            ? "The pods had the ID first. If they should keep it, delete that PicoEndpoint. An admission policy can restrict claims (docs/kubernetes.md)."
            : "Check which namespace should have the ID. If the claim is legitimate, change the pods' annotation.";
        return new(
            ProblemKind.EndpointTaken,
            $"The PicoEndpoint {owner.Key} has claimed the endpoint ID {id}, so annotated pods in other namespaces ({NamespacesOf(displaced)}) "
            + $"get no requests. {remedy}");
    }

    private Problem? AuditSharing(string id, string server, List<AgentPod> annotated)
    {
        var areClaimsEnforced = _usesLocalServers && server.Length == 0;
        var owner = areClaimsEnforced ? null : view.Claims.Owner(id);
        var ofOwner = owner is null ? [] : AgentsOf(owner, server);
        List<AgentPod> serving = [.. annotated, .. ofOwner];
        if (serving.DistinctBy(p => p.Key.Namespace).Count() < 2)
            return null;

        var warning = $"Pods in another namespace serve the endpoint {id} too, and receive some of its requests. " + (areClaimsEnforced
            ? $"Claim the ID with a PicoEndpoint, or use a different ID in {PicoNames.Endpoints}."
            : "Use a different ID, or ask the servers' administrator to restrict this ID to your namespace.");
        foreach (var pod in annotated)
            events.Warning(EventTarget.Of(pod), nameof(ProblemKind.EndpointShared), warning);
        if (ofOwner.Length > 0)
            events.Warning(EventTarget.Of(owner!), nameof(ProblemKind.EndpointShared), warning);
        var remedy = areClaimsEnforced
            ? "To prevent this, set auth.serviceAccounts.policy to 'prefix'."
            : "To prevent this, narrow the 'namespaces' rules in this cluster's PicoWorkloadCluster, or in the servers' auth.issuers.";
        return new(ProblemKind.EndpointShared, $"Requests for endpoint {id} are split across namespaces {NamespacesOf(serving)}. {remedy}");
    }

    private AgentPod[] AgentsOf(PicoEndpoint endpoint, string server) => !view.IsOurs(endpoint) ? [] : Array.FindAll(
        view.EndpointPods.PodsOf(endpoint),
        p => p.Serves(endpoint) && (endpoint.Spec.Server ?? p.Server) == server && IsServing(p, endpoint.Spec.EndpointId!));

    private bool IsServing(AgentPod pod, string id) =>
        pod is { IsLive: true, IsReady: true } && RefusalOf(pod, id) is null && view.ReportOf(pod)?.FaultOf(id)?.Reason != Fault.NotConnected;

    // Without an answer from the agent, the refusal is inferred from the claims.
    private string? RefusalOf(AgentPod pod, string id)
    {
        if (view.ReportOf(pod) is { Endpoints: not null } report)
            return report.FaultOf(id) is { Reason: Fault.Refused } fault ? fault.Text : null;
        var isRefused = _usesLocalServers && !pod.HasOwnToken && IsShutOutBy(view.Claims.Owner(id), pod);
        return isRefused ? $"a PicoEndpoint in another namespace owns the endpoint ID {id}" : null;
    }

    private bool IsShutOutBy(PicoEndpoint? owner, AgentPod pod) =>
        options.HasLocalServers && pod.Server.Length == 0 && owner is not null && owner.Key.Namespace != pod.Key.Namespace;

    private string Advise(AgentPod pod, string id, bool isDisplaced)
    {
        var prefix = $"{pod.Key.Namespace}-";
        var followsLocalRules = _usesLocalServers && pod is { Server.Length: 0, HasOwnToken: false };
        var prefixHelps = followsLocalRules && !$"{id}-".StartsWith(prefix, StringComparison.Ordinal);
        var where = prefixHelps ? $", such as {PicoNames.Endpoints}: \"{prefix}{id}/PORT\"" : $" in {PicoNames.Endpoints}";
        return isDisplaced
            ? "If the ID is yours, create a PicoEndpoint for it, and ask your cluster administrator to delete the conflicting PicoEndpoint. "
                + $"Otherwise, use a different ID{where}."
            : $"Use an ID that the servers permit{where}.";
    }

    private static string NamespacesOf(IEnumerable<AgentPod> pods) =>
        string.Join(", ", pods.Select(p => p.Key.Namespace).Distinct().Order(StringComparer.Ordinal));
}

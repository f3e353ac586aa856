using Pico.Kubernetes.AgentPods;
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
        var displaced = new List<AgentPod>();
        foreach (var pod in pods)
        {
            if (RefusalOf(pod, id) is not { } refusal)
                continue;
            events.Warning(EventTarget.Of(pod), Fault.Refused, $"The pod gets no requests: {refusal}. {Advise(pod, id)}");
            if (IsShutOut(pod, id))
                displaced.Add(pod);
        }

        if (displaced.Count == 0)
            return null;
        var owner = view.Claims.Owner(id) is { } endpoint ? $"the PicoEndpoint {endpoint.Key}" : "another namespace";
        return new(
            ProblemKind.EndpointTaken,
            $"The endpoint ID {id} belongs to {owner}, so the annotated pods in {NamespacesOf(displaced)} get no requests. "
            + "Change their annotation, or follow their Events to give them the ID.");
    }

    // Where the servers record IDs, namespaces share one only because the record lists them.
    private Problem? AuditSharing(string id, string server, List<AgentPod> annotated)
    {
        var areClaimsEnforced = _usesLocalServers && server.Length == 0;
        if (areClaimsEnforced && view.Claims.Record is { IsUnused: false })
            return null;
        var owner = areClaimsEnforced ? null : view.Claims.Owner(id);
        var ofOwner = owner is null ? [] : AgentsOf(owner, server);
        List<AgentPod> serving = [.. annotated, .. ofOwner];
        if (serving.DistinctBy(p => p.Key.Namespace).Count() < 2)
            return null;

        var warning = $"Pods in another namespace serve the endpoint {id} too, and receive some of its requests. "
            + "Use a different ID, or ask the servers' administrator to restrict this ID to your namespace.";
        foreach (var pod in annotated)
            events.Warning(EventTarget.Of(pod), nameof(ProblemKind.EndpointShared), warning);
        if (ofOwner.Length > 0)
            events.Warning(EventTarget.Of(owner!), nameof(ProblemKind.EndpointShared), warning);
        var remedy = areClaimsEnforced
            ? "To prevent this, set auth.serviceAccounts.enabled."
            : "To prevent this, narrow the 'namespaces' rules in this cluster's PicoWorkloadCluster, or in the servers' auth.issuers.";
        return new(ProblemKind.EndpointShared, $"Requests for endpoint {id} are split across namespaces {NamespacesOf(serving)}. {remedy}");
    }

    private AgentPod[] AgentsOf(PicoEndpoint endpoint, string server) => !view.IsOurs(endpoint) ? [] : Array.FindAll(
        view.EndpointPods.PodsOf(endpoint),
        p => p.Serves(endpoint) && ConnectsTo(p, endpoint, server) && IsServing(p, endpoint.Spec.EndpointId!));

    private static bool ConnectsTo(AgentPod pod, PicoEndpoint endpoint, string server) => (endpoint.Spec.Server ?? pod.Server) == server;

    private bool IsServing(AgentPod pod, string id) =>
        pod is { IsLive: true, IsReady: true } && RefusalOf(pod, id) is null && view.ReportOf(pod)?.FaultOf(id)?.Reason != Fault.NotConnected;

    // Without an answer from the agent, the refusal is inferred from the claims.
    private string? RefusalOf(AgentPod pod, string id)
    {
        if (view.ReportOf(pod) is { Endpoints: not null } report)
            return report.FaultOf(id) is { Reason: Fault.Refused } fault ? fault.Text : null;
        var isRefused = _usesLocalServers && !pod.HasOwnToken && IsShutOut(pod, id);
        return isRefused ? $"the endpoint ID {id} belongs to another namespace" : null;
    }

    private bool IsShutOut(AgentPod pod, string id) => IsExcluded(pod, id) || IsClaimedElsewhere(pod, id);

    private bool IsExcluded(AgentPod pod, string id) => pod is { Server.Length: 0, HasOwnToken: false } && view.Claims.Excludes(id, pod.Key.Namespace);

    private bool IsClaimedElsewhere(AgentPod pod, string id)
    {
        var connectsHere = options.HasLocalServers && pod.Server.Length == 0;
        return connectsHere && view.Claims.Owner(id) is { } owner && owner.Key.Namespace != pod.Key.Namespace;
    }

    private string Advise(AgentPod pod, string id)
    {
        var prefix = $"{pod.Key.Namespace}-";
        var followsLocalRules = _usesLocalServers && pod is { Server.Length: 0, HasOwnToken: false };
        var prefixHelps = followsLocalRules && !$"{id}-".StartsWith(prefix, StringComparison.Ordinal);
        var where = prefixHelps ? $", such as {PicoNames.Endpoints}: \"{NamespacePlaceholder.Text}-{id}/PORT\"" : $" in {PicoNames.Endpoints}";
        if (!IsShutOut(pod, id))
            return $"Use an ID that the servers permit{where}.";
        if (!IsExcluded(pod, id) || view.Claims.Record is not { } registry)
            return $"Use a different ID{where}. If the ID is yours, ask your cluster administrator to delete the conflicting PicoEndpoint.";

        var recorded = registry.Find(id)?.Namespaces ?? [];
        var existing = recorded.Where(name => !view.Releases.IsDeleted(name)).ToArray();
        var isLeftBehind = recorded.Count > 0 && existing.Length == 0;
        var cause = isLeftBehind ? "That namespace was deleted, and keeps the ID for a day in case it is restored. " : "";
        // A PicoEndpoint keeps its ID for its own namespace, also from others that the record lists.
        var isShareable = !isLeftBehind && !IsClaimedElsewhere(pod, id);
        var command = IdRegistry.CommandFor(registry.Key, id, [.. isShareable ? existing : [], pod.Key.Namespace]);
        return $"{cause}Use a different ID{where}. To {(isShareable ? "share the ID" : "move the ID here")}, an administrator runs: {command}";
    }

    private static string NamespacesOf(IEnumerable<AgentPod> pods) =>
        string.Join(", ", pods.Select(p => p.Key.Namespace).Distinct().Order(StringComparer.Ordinal));
}

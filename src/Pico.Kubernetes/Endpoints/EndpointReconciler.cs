using k8s.Models;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Endpoints.ServiceAgents;
using Pico.Kubernetes.Endpoints.Sidecars;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.Endpoints;

/// <summary>
/// One PicoEndpoint: (1) is it valid, and the ID its own; (2) agents for a Service, or the namespace's ConfigMap; (3) whether a request would be answered; (4) the status, written
/// only when it differs; (5) an Event for each condition that turned.
/// </summary>
internal sealed class EndpointReconciler(
    KubeClient client, ClusterView view, GatewayReconciler gateways, EventRecorder events, ControllerOptions options, TimeProvider time)
{
    /// <summary>What stood in the way of its agents may have been a predecessor's that is about to go, and nobody tells of ServiceAccounts.</summary>
    private static readonly TimeSpan BeforeNextTry = TimeSpan.FromSeconds(5);

    /// <summary>Makes it so; gives when to look again.</summary>
    public async Task<TimeSpan?> ReconcileAsync(ObjectKey key, CancellationToken stop)
    {
        var endpoint = view.Endpoints.Get(key);
        // A remote resource gets its record from the RemoteReconciler of its release, if it has one.
        if (endpoint is { IsRemote: false } || (endpoint is { Status: null or { Release: null } } && !view.IsOurs(endpoint)))
            await RecordClaimAsync(endpoint, stop);
        if (endpoint is null || endpoint.Metadata.DeletionTimestamp is not null || !view.IsOurs(endpoint))
            return null;
        if (endpoint.IsRemote)
        {
            // It may have had a serviceRef before. RemoteReconciler does the rest.
            if (options.ServiceRefs)
                await gateways.RemoveAsync(endpoint, stop);
            return null;
        }

        var verdict = Verdict.Of(endpoint, view.Claims); // 1.
        if (verdict.KeepsAgents && endpoint.IsForService && !gateways.CanKeep(endpoint))
            verdict = Verdict.OfLostName(endpoint.Spec);
        var programming = await ProgramAsync(endpoint, verdict, stop); // 2.
        var readiness = EndpointReadiness.Of(endpoint, programming, view, options.CheckAgents); // 3.
        // A new leader has asked no agent yet. What the last one found stands until the answers come.
        if (readiness.Reason == EndpointReadiness.Checking && endpoint.Status?.ObservedGeneration == endpoint.Metadata.Generation)
            return BeforeNextTry;
        var status = StatusWriter.Write(endpoint, verdict, programming, readiness, options.UrlTemplate, time.GetUtcNow());
        status.Release = view.Releases.Own;
        if (StatusWriter.Differs(endpoint.Status, status)) // 4.
        {
            await client.MergeAsync(ResourceTypes.PicoEndpoints, key, "status", StatusWriter.Patch(status), stop);
            Tell(endpoint, status); // 5.
        }

        if (readiness.BlockedRollout is { } blocked)
            events.Warning(EventTarget.Of(endpoint), "RolloutBlocked", blocked);
        if (programming.IsDone && AppProtocols.FindMismatch(endpoint, view) is { } mismatch)
            events.Warning(EventTarget.Of(endpoint), "AppProtocolIgnored", mismatch);
        return programming.Reason is Programming.NameTaken or Programming.Refused ? BeforeNextTry : null;
    }

    // A resource without a record could take any younger resource's ID. So this write comes first, and does not depend on the rest succeeding.
    // It also covers resources that no release looks after, because the servers rank those too.
    private async Task RecordClaimAsync(PicoEndpoint endpoint, CancellationToken stop)
    {
        if (view.Claims.NextRecord(endpoint, client.ServerTime) is not { } claim)
            return;
        // A release that this one cannot see may have recorded another ID for the same spec, by its own ClusterName.
        var isRecorded = endpoint.Status is { Claim: not null } status && status.ObservedGeneration == endpoint.Metadata.Generation;
        if (!view.IsOurs(endpoint) && (isRecorded || view.Releases.IsAtWork(view.OwnerOf(endpoint), endpoint.Key.Namespace)))
            return;
        try
        {
            await client.MergeAsync(ResourceTypes.PicoEndpoints, endpoint.Key, "status", StatusWriter.Patch(claim, endpoint), stop);
        }
        catch (KubeApiException e) when (e.IsConflict)
        {
            // The watch delivers the newer version, which is reconciled in turn.
        }
    }

    private async Task<Programming> ProgramAsync(PicoEndpoint endpoint, Verdict verdict, CancellationToken stop)
    {
        if (options.ServiceRefs && (!verdict.IsServed || !endpoint.IsForService))
            await gateways.RemoveAsync(endpoint, stop);
        if (!verdict.IsServed)
            return Programming.Of(verdict);
        // The upgrade that lost the cluster's name may have lost its URL or CA too, so the Deployment gets none of its values.
        if (endpoint.IsForService && verdict.KeepsAgents)
            return Programming.Kept;
        if (endpoint.IsForService)
            return options.ServiceRefs ? await gateways.ReconcileAsync(endpoint, stop) : Programming.Disabled;
        var content = NamespaceReconciler.ContentOf(view.ConfigMaps.Get(new ObjectKey(endpoint.Key.Namespace, PicoNames.ConfigMap)));
        if (AgentConfigWriter.IsIn(endpoint, content))
            return new Programming(true, "Written", $"The endpoint is in the ConfigMap {PicoNames.ConfigMap}, which the agents read.");
        return content.Length > AgentConfigWriter.MaxSize - 4096
            ? new Programming(false, "TooMany", $"The ConfigMap {PicoNames.ConfigMap} is full: spread the endpoints over several namespaces.")
            : new Programming(false, Programming.Pending, $"The endpoint is not in the ConfigMap {PicoNames.ConfigMap} yet.");
    }

    private void Tell(PicoEndpoint endpoint, PicoEndpointStatus status)
    {
        var target = EventTarget.Of(endpoint);
        foreach (var condition in status.Conditions!)
        {
            var before = endpoint.Status?.Conditions?.FirstOrDefault(c => c.Type == condition.Type);
            if (before?.Status == condition.Status && before?.Reason == condition.Reason)
                continue;
            if (condition.Status == "True")
                events.Normal(target, condition.Type, condition.Message);
            else if (IsWorthAWarning(condition, before, status))
                events.Warning(target, condition.Reason, condition.Message);
        }
    }

    // What follows from another condition, or is on its way, needs no words of its own.
    private static bool IsWorthAWarning(V1Condition condition, V1Condition? before, PicoEndpointStatus status) => condition.Type switch
    {
        StatusWriter.Accepted => true,
        StatusWriter.Programmed => condition.Reason is not (Programming.NotAccepted or Programming.Pending),
        _ when condition.Reason is "AgentsNotReady" or "NoAgents" or EndpointReadiness.PodNotReady => before?.Status == "True",
        _ => condition.Reason is not (EndpointReadiness.Checking or Fault.NotLoaded) && status.Conditions!.Any(c => c is { Type: StatusWriter.Programmed, Status: "True" }),
    };
}

using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.Endpoints.ServiceAgents;

/// <summary>
/// The agent Deployment and ServiceAccount of each <c>serviceRef</c>. Applied when the wish differs from what was applied last, or when somebody else changed the
/// Deployment; deleted when the resource no longer wants them (with the resource itself, they go by their owner reference).
/// It waits for <see cref="LeftoverAgents"/> to remove the Deployment of a restored backup.
/// </summary>
internal sealed partial class GatewayReconciler(
    KubeClient client, ClusterView view, LeftoverAgents leftovers, AgentTemplate template, TimeProvider time, ILogger logger)
{
    /// <summary>ServiceAccounts are not watched, for one in a hundred would be an agent's: after this time one may be gone.</summary>
    private static readonly TimeSpan Trusted = TimeSpan.FromMinutes(5);

    private readonly NamespaceReader _namespaces = new(client, time, logger) { ReadsEndpoints = false };
    private readonly GatewayBudget _budget = new(client, time, logger);

    // By UID of the PicoEndpoint: what was applied, the generation that came of it, and when.
    private readonly ConcurrentDictionary<string, (string Hash, long Generation, long At)> _applied = new(StringComparer.Ordinal);

    /// <summary>Makes it so for an accepted resource with a <c>serviceRef</c>.</summary>
    public async Task<Programming> ReconcileAsync(PicoEndpoint endpoint, CancellationToken stop)
    {
        var reference = endpoint.Spec.ServiceRef!;
        var service = view.Services.Get(new ObjectKey(endpoint.Key.Namespace, reference.Name!));
        if (service is null)
            return new Programming(
                false, "ServiceNotFound", $"There is no Service {reference.Name} in this namespace: create it, or change spec.serviceRef.name.");
        if (service.Find(reference.Port!.Value) is not { } found)
            return new Programming(
                false, "PortNotFound", $"The Service {reference.Name} has no port {reference.Port.Value} (available: {service}): change spec.serviceRef.port.");
        if (service.Dialed(found, view.BackendsOf(endpoint)) is not { } port)
            return new Programming(false, "PortNotFound", $"No pod of the headless Service {reference.Name} has a port named {found.Target}: "
                + "start a pod with that port, or use a numeric targetPort.");

        var key = new ObjectKey(endpoint.Key.Namespace, GatewayNames.NameFor(endpoint.Key.Name));
        var existing = view.Gateways.Get(key);
        var uid = endpoint.Metadata.Uid;
        if (existing?.OwnerUid != uid && await MakeRoomAsync(key, existing, uid, stop) is { } obstacle)
            return obstacle;

        // Quotas are not watched. They are read for each apply, and again while pods are refused.
        var hash = Hashing.Hash(KubeJson.Serialize(Gateway.Deployment(endpoint, port, template)));
        var isSound = existing is { Trouble.Length: 0 } && existing.Mark == view.Releases.Own;
        var isRecent = _applied.TryGetValue(uid, out var applied) && time.GetElapsedTime(applied.At) <= Trusted;
        var isUnchanged = applied.Hash == hash && applied.Generation == existing?.Generation;
        if (!isSound || !isRecent || !isUnchanged)
        {
            var deployment = Gateway.Deployment(endpoint, port, template, await _namespaces.ReadAsync(key.Namespace, stop));
            var account = Gateway.ServiceAccount(endpoint);
            deployment.Metadata.Labels[PicoNames.Release] = account.Metadata.Labels[PicoNames.Release] = view.Releases.Own;
            deployment.Spec.Template.Metadata.Labels[PicoNames.Release] = view.Releases.Own;
            try
            {
                await client.ApplyAsync(ResourceTypes.ServiceAccounts, account, stop);
                var written = await client.ApplyAsync(ResourceTypes.Deployments, deployment, stop);
                await _budget.ApplyAsync(written, stop);
                _applied[uid] = (hash, written.Metadata.Generation ?? 0, time.GetTimestamp());
                LogApplied($"{key}");
            }
            catch (KubeApiException e) when (e.IsRefusal)
            {
                return new Programming(false, Programming.Refused, $"The API server rejected the agent's Deployment or ServiceAccount {key.Name}: {e.Message}");
            }
        }

        return new Programming(true, "AgentsDeployed", $"The Deployment {key.Name} forwards traffic to {reference.Name}:{port}.");
    }

    /// <summary>
    /// True if the resource has a Deployment that may be left as it is. A stalled rollout may never finish then, so no pod may still have a looser
    /// <c>access</c> than the spec.
    /// </summary>
    public bool CanKeep(PicoEndpoint endpoint)
    {
        return view.GatewayOf(endpoint)?.OwnerUid == endpoint.Metadata.Uid && !Array.Exists(view.Pods.In(endpoint.Key.Namespace), IsLooser);

        bool IsLooser(AgentPod pod) => pod.IsLive && pod.Serves(endpoint) && pod.Access!.IsLooserThan(endpoint.Spec);
    }

    /// <summary>Removes what the resource no longer wants.</summary>
    public async Task RemoveAsync(PicoEndpoint endpoint, CancellationToken stop)
    {
        _applied.TryRemove(endpoint.Metadata.Uid, out _);
        var key = new ObjectKey(endpoint.Key.Namespace, GatewayNames.NameFor(endpoint.Key.Name));
        if (view.Gateways.Get(key) is not { } existing || existing.OwnerUid != endpoint.Metadata.Uid)
            return;
        if (await client.GetAsync(ResourceTypes.ServiceAccounts, key.Namespace, key.Name, stop) is { } account && IsOf(endpoint.Metadata.Uid, account.Metadata.OwnerReferences))
            await client.DeleteAsync(ResourceTypes.ServiceAccounts, key, account.Metadata.Uid, stop);
        await client.DeleteAsync(ResourceTypes.Deployments, key, existing.Uid, stop);
        LogRemoved($"{key}");
    }

    /// <summary>Forgets a resource that is gone.</summary>
    public void Forget(string uid) => _applied.TryRemove(uid, out _);

    /// <summary>Removes a ServiceAccount that is left over under the name. Gives what else stands in the way; null if nothing does.</summary>
    private async Task<Programming?> MakeRoomAsync(ObjectKey key, GatewayState? cached, string uid, CancellationToken stop)
    {
        var taken = new Programming(
            false, Programming.NameTaken,
            $"A Deployment or ServiceAccount {key.Name} already exists and is not owned by this resource: "
                + "delete the existing object, or rename this resource.");
        var existing = cached ?? (await client.GetAsync(ResourceTypes.Deployments, key.Namespace, key.Name, stop) is { } found ? GatewayState.Of(found) : null);
        if (existing is not null && existing.OwnerUid != uid)
        {
            return leftovers.RulesFor(key.Namespace).IsLeftover(existing)
                ? new(false, Programming.Pending, $"Replacing Deployment {key.Name}, left by an earlier resource. If this persists, delete the Deployment.")
                : taken;
        }

        var account = await client.GetAsync(ResourceTypes.ServiceAccounts, key.Namespace, key.Name, stop);
        return account is null || IsOf(uid, account.Metadata.OwnerReferences) || await leftovers.RemoveAccountAsync(account, stop) ? null : taken;
    }

    private static bool IsOf(string uid, IEnumerable<k8s.Models.V1OwnerReference>? owners) => owners?.Any(o => o.Uid == uid) == true;

    [LoggerMessage(6521, LogLevel.Information, "Applied the agent Deployment {Deployment}")]
    private partial void LogApplied(string deployment);

    [LoggerMessage(6522, LogLevel.Information, "Removed the agent Deployment {Deployment}")]
    private partial void LogRemoved(string deployment);
}

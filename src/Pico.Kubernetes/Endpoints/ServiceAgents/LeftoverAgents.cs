using k8s;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.Endpoints.ServiceAgents;

/// <summary>
/// Removes agents that a restore from backup has left without their PicoEndpoint, since they would go on exposing its Service: (1) Deployments,
/// with their ServiceAccounts and budgets; (2) ReplicaSets and pods, which a backup restores as objects of their own.
/// None is adopted, because their selectors hold the old UID. A resource that wants agents gets new ones.
/// Services are adopted instead, because they hold the ports.
/// </summary>
internal sealed partial class LeftoverAgents(KubeClient client, ClusterView view, ILogger logger)
{
    /// <summary>Returns the rules for a namespace, based on its cached PicoEndpoints.</summary>
    public LeftoverRules RulesFor(string @namespace) => new(view.Releases.Own, view.Endpoints.In(@namespace));

    /// <summary>Removes a namespace's agents whose PicoEndpoint is gone. It calls the API server only if the caches show such agents.</summary>
    public async Task RemoveAllAsync(string @namespace, CancellationToken stop)
    {
        var (deployments, pods, rules) = (view.Gateways.In(@namespace), view.Pods.In(@namespace), RulesFor(@namespace));
        if (!Array.Exists(deployments, rules.IsLeftover) && !Array.Exists(pods, rules.IsStray))
            return;

        // List the PicoEndpoints afresh. Their cache may lag behind the Deployment and pod caches, which would make valid agents look left over.
        rules = new(view.Releases.Own, await client.ListAllAsync(ResourceTypes.PicoEndpoints, new(@namespace), stop));
        foreach (var deployment in deployments.Where(rules.IsLeftover))
            await RemoveDeploymentAsync(deployment, stop); // 1.
        if (!Array.Exists(pods, rules.IsStray))
            return;
        var managed = new ListQuery(@namespace, PicoNames.ManagedSelector);
        await DeleteWhereAsync(ResourceTypes.ReplicaSets, managed, rules.IsLeftover, stop); // 2.
        await DeleteWhereAsync(ResourceTypes.Pods, managed, rules.IsLeftover, stop);
    }

    /// <summary>Removes the ServiceAccount that has an agent Deployment's name, if it is left over. False if it stays.</summary>
    public async Task<bool> RemoveAccountAsync(V1ServiceAccount account, CancellationToken stop) =>
        RulesFor(account.Metadata.NamespaceProperty).IsLeftover(account)
        && await TryDeleteAsync(ResourceTypes.ServiceAccounts, ObjectKey.Of(account.Metadata), account.Metadata.Uid, stop);

    // Delete the Deployment last, because its deletion triggers the creation of a replacement.
    // Its ServiceAccount and PodDisruptionBudget are not watched, so deleting them later would go unnoticed.
    private async Task RemoveDeploymentAsync(GatewayState deployment, CancellationToken stop)
    {
        var key = deployment.Key;
        if (await client.GetAsync(ResourceTypes.ServiceAccounts, key.Namespace, key.Name, stop) is { } account)
            await RemoveAccountAsync(account, stop);
        await DeleteWhereAsync(ResourceTypes.DisruptionBudgets, ListQuery.ForName(key.Namespace, key.Name), IsLeftover, stop);
        await TryDeleteAsync(ResourceTypes.Deployments, key, deployment.Uid, stop);

        // Skip a budget that has an owner. Kubernetes deletes it with that owner, which may be the new Deployment by now.
        bool IsLeftover(V1PodDisruptionBudget budget) =>
            budget.Metadata.OwnerReferences is not { Count: > 0 } && LeftoverRules.IsLeftover(budget, key.Name, view.Releases.Own, deployment.Uid);
    }

    // A refusal is only logged, because a hand-written Role may not let the controller list this resource type.
    private async Task DeleteWhereAsync<T>(ResourceType<T> type, ListQuery query, Func<T, bool> isLeftover, CancellationToken stop)
        where T : IKubernetesObject<V1ObjectMeta>
    {
        try
        {
            foreach (var item in (await client.ListAllAsync(type, query, stop)).Where(isLeftover))
                await TryDeleteAsync(type, ObjectKey.Of(item.Metadata), item.Metadata.Uid, stop);
        }
        catch (KubeApiException e) when (e.IsRefusal)
        {
            LogRefused(type.Plural, query.Namespace, e.Message);
        }
    }

    // A refused deletion must not prevent the removal of other agents.
    private async Task<bool> TryDeleteAsync<T>(ResourceType<T> type, ObjectKey key, string uid, CancellationToken stop)
        where T : IKubernetesObject<V1ObjectMeta>
    {
        try
        {
            if (await client.DeleteAsync(type, key, uid, stop))
                LogRemoved(type.Kind, key);
            return true;
        }
        catch (KubeApiException e) when (e.IsRefusal)
        {
            LogRefused(type.Plural, key.Namespace, e.Message);
            return false;
        }
    }

    [LoggerMessage(6524, LogLevel.Information, "Removed the {Kind} {Key}, which was created for a PicoEndpoint that no longer exists")]
    private partial void LogRemoved(string kind, ObjectKey key);

    [LoggerMessage(6525, LogLevel.Warning,
        "The namespace {Namespace} may contain leftover agent {Resource} whose PicoEndpoint no longer exists. "
        + "Delete them, or allow the controller to list and delete them. Cause: {Reason}")]
    private partial void LogRefused(string resource, string? @namespace, string reason);
}

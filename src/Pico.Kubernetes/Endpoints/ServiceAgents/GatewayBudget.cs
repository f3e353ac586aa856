using System.Collections.Concurrent;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.Endpoints.ServiceAgents;

/// <summary>
/// Manages an agent Deployment's PodDisruptionBudget, so that node drains evict one agent at a time.
/// The Deployment owns the budget, so both are deleted together.
/// </summary>
/// <remarks>Budgets are not watched, so after a user adds a budget, removing Pico's own can take ten minutes.</remarks>
internal sealed partial class GatewayBudget(KubeClient client, TimeProvider time, ILogger logger)
{
    private const string NotManaged = PicoNames.ManagedBy + "!=" + PicoNames.Controller;

    // Long enough for a burst of Deployments to share a list, and too short for a user to copy a budget and then change its PicoEndpoint.
    private static readonly TimeSpan BetweenFullLists = TimeSpan.FromSeconds(2);

    // By namespace: when all its budgets were listed, and those among them that have Pico's label without being a Deployment's own.
    private readonly ConcurrentDictionary<string, (long At, List<V1PodDisruptionBudget> Copies)> _listed = new(StringComparer.Ordinal);

    /// <summary>Applies the budget, unless a user's budget has the same name or selects the agents. Kubernetes evicts no pod that two budgets select.</summary>
    /// <param name="deployment">The Deployment as the API server has it.</param>
    /// <param name="cancellationToken">Ends the calls.</param>
    public async Task ApplyAsync(V1Deployment deployment, CancellationToken cancellationToken)
    {
        var key = ObjectKey.Of(deployment.Metadata);
        var labels = deployment.Spec.Template.Metadata.Labels.AsReadOnly();
        try
        {
            var budgets = await ListAsync(key, cancellationToken);
            if (budgets.Find(b => LeftoverRules.IsLeftover(b, key.Name, deployment.GetLabel(PicoNames.Release), deployment.Metadata.Uid)) is { } leftover)
            {
                await client.DeleteAsync(ResourceTypes.DisruptionBudgets, key, leftover.Metadata.Uid, cancellationToken);
                budgets.Remove(leftover);
            }

            var own = budgets.Find(b => b.Metadata.Name == key.Name && b.Metadata.OwnerReferences?.Any(o => o.Uid == deployment.Metadata.Uid) == true);
            if (!budgets.Exists(b => b != own && (b.Metadata.Name == key.Name || Selects(b))))
                await client.ApplyAsync(ResourceTypes.DisruptionBudgets, Of(deployment), cancellationToken);
            else if (own is not null)
                await client.DeleteAsync(ResourceTypes.DisruptionBudgets, key, own.Metadata.Uid, cancellationToken);
        }
        catch (KubeApiException e) when (e.IsRefusal)
        {
            LogRefused(key, e.Message);
        }

        bool Selects(V1PodDisruptionBudget budget) => budget.Spec?.Selector is { } selector && LabelSelectors.Matches(selector, labels);
    }

    /// <summary>
    /// The budget with the Deployment's name, and those of users. Listing the other Deployments' budgets for each Deployment would grow quadratically.
    /// But a user's copy keeps Pico's label, so no selector finds it. Copies come from a full list, which all Deployments of a namespace share.
    /// </summary>
    private async Task<List<V1PodDisruptionBudget>> ListAsync(ObjectKey key, CancellationToken cancellationToken)
    {
        var type = ResourceTypes.DisruptionBudgets;
        if (!_listed.TryGetValue(key.Namespace, out var last) || IsOutdated(last.At))
        {
            foreach (var outdated in _listed.Where(listed => IsOutdated(listed.Value.At)))
                _listed.TryRemove(outdated);
            var all = await client.ListAllAsync(type, new(key.Namespace), cancellationToken);
            _listed[key.Namespace] = (time.GetTimestamp(), all.FindAll(IsCopy));
            return all;
        }

        var named = await client.ListAllAsync(type, ListQuery.ForName(key.Namespace, key.Name), cancellationToken);
        var ofUsers = await client.ListAllAsync(type, new(key.Namespace, NotManaged), cancellationToken);
        return [.. named, .. ofUsers.Concat(last.Copies).Where(b => b.Metadata.Name != key.Name)];
    }

    private bool IsOutdated(long listedAt) => time.GetElapsedTime(listedAt) >= BetweenFullLists;

    private static bool IsCopy(V1PodDisruptionBudget budget) =>
        budget.GetLabel(PicoNames.ManagedBy) == PicoNames.Controller && budget.Metadata.OwnerReferences?.Any(o => o.Name == budget.Metadata.Name) != true;

    private static V1PodDisruptionBudget Of(V1Deployment deployment) => new()
    {
        ApiVersion = ResourceTypes.DisruptionBudgets.ApiVersion,
        Kind = ResourceTypes.DisruptionBudgets.Kind,
        Metadata = new()
        {
            Name = deployment.Metadata.Name,
            NamespaceProperty = deployment.Metadata.NamespaceProperty,
            Labels = PicoNames.MadeBy(deployment.GetLabel(PicoNames.Release)),
            OwnerReferences = [ResourceTypes.Deployments.AsOwner(deployment.Metadata)],
        },
        Spec = new()
        {
            MaxUnavailable = 1,
            Selector = deployment.Spec.Selector,
            // Agents that do not start must not hold up a node's drain.
            UnhealthyPodEvictionPolicy = "AlwaysAllow",
        },
    };

    [LoggerMessage(6523, LogLevel.Warning,
        "The agent Deployment {Deployment} has no PodDisruptionBudget, so a node drain can evict all its pods at once: {Reason}")]
    private partial void LogRefused(ObjectKey deployment, string reason);
}

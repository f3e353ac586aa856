using k8s.Models;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Cache;

/// <summary>
/// Tells which objects of a Service's agents are left over: this release made them for a PicoEndpoint that no longer exists. A restore leaves such objects,
/// since it gives each resource a new UID, and drops the owner references or keeps the old ones. Without a living owner, an object needs the release's
/// label and the exact name that it would be given. So another release's objects and users' copies are never left over.
/// </summary>
/// <remarks>
/// A copy that was made before version 0.4.0 looks like a restored object, so its owner must remove the labels <c>pico.dev/*</c> from it.
/// </remarks>
/// <param name="release">This controller's release.</param>
/// <param name="endpoints">The PicoEndpoints of the objects' namespace.</param>
internal sealed class LeftoverRules(string release, IEnumerable<PicoEndpoint> endpoints)
{
    private const string TemplateHash = "pod-template-hash";

    // Kubernetes cuts a pod's name, so that five random characters fit into 63.
    private const int LongestStem = 58;
    private const int RandomPart = 5;

    private readonly Dictionary<string, string> _namesByUid = endpoints.DistinctBy(e => e.Metadata.Uid).ToDictionary(e => e.Metadata.Uid, e => e.Key.Name);

    /// <summary>
    /// True if Pico's controller created the Deployment under this name, so it is not a user's copy.
    /// Before 0.4.0, only the ServiceAccount's name shows the original name.
    /// </summary>
    public static bool IsOriginal(V1Deployment deployment)
    {
        var given = deployment.GetAnnotation(PicoNames.MadeFor) is { } endpoint
            ? GatewayNames.NameFor(endpoint)
            : DeploymentOf(deployment.Spec?.Template?.Spec);
        return deployment.Metadata.Name == given && IsManaged(deployment.Metadata)
            && Owners(deployment.Metadata).All(o => o.Kind == ResourceTypes.PicoEndpoints.Kind);
    }

    /// <summary>True if <paramref name="release"/> made the budget for an earlier Deployment of that name than the one with <paramref name="uid"/>.</summary>
    public static bool IsLeftover(V1PodDisruptionBudget budget, string name, string release, string uid) =>
        budget.Metadata.Name == name && IsManaged(budget.Metadata) && Release.MarkOf(budget.Metadata) == release
        && Owners(budget.Metadata).All(o => o.Kind == ResourceTypes.Deployments.Kind && o.Uid != uid);

    public bool IsLeftover(GatewayState deployment)
    {
        var isCopy = !deployment.IsOriginal
            || (_namesByUid.TryGetValue(deployment.EndpointUid, out var name) && GatewayNames.NameFor(name) != deployment.Key.Name);
        return !isCopy && deployment.Mark == release && !_namesByUid.ContainsKey(deployment.OwnerUid);
    }

    /// <summary>True if this Helm release made the agents' ServiceAccount, and it has no owner other than deleted PicoEndpoints.</summary>
    public bool IsLeftover(V1ServiceAccount account) =>
        IsManaged(account.Metadata) && Release.MarkOf(account.Metadata) == release
        && Owners(account.Metadata).All(o => o.Kind == ResourceTypes.PicoEndpoints.Kind && IsGone(o.Uid));

    /// <summary>True if the ReplicaSet is left over. An owned ReplicaSet never is, since Kubernetes deletes it with its owner.</summary>
    public bool IsLeftover(V1ReplicaSet set) => NameOfSet(set.Metadata, set.Spec?.Template?.Spec) == set.Metadata.Name;

    /// <summary>True if the pod is left over. An owned pod never is, since Kubernetes deletes it with its owner.</summary>
    public bool IsLeftover(V1Pod pod)
    {
        if (NameOfSet(pod.Metadata, pod.Spec) is not { } set)
            return false;
        var stem = $"{set}-"[..Math.Min(set.Length + 1, LongestStem)];
        return pod.Metadata.Name.Length == stem.Length + RandomPart && pod.Metadata.Name.StartsWith(stem, StringComparison.Ordinal);
    }

    /// <summary>True if the pod runs an agent for a PicoEndpoint that no longer exists, whoever owns the pod.</summary>
    public bool IsStray(AgentPod pod) =>
        pod is { Agent: PicoNames.Gateway, IsLive: true } && IsGone(pod.Labels.GetValueOrDefault(PicoNames.EndpointUid, ""));

    private static bool IsManaged(V1ObjectMeta item) => Label(item, PicoNames.ManagedBy) == PicoNames.Controller;

    private static string Label(V1ObjectMeta item, string name) => item.Labels is { } labels && labels.TryGetValue(name, out var value) ? value : "";

    private static IList<V1OwnerReference> Owners(V1ObjectMeta item) => item.OwnerReferences ?? [];

    private static string? DeploymentOf(V1PodSpec? pod) =>
        pod?.ServiceAccountName is { } name && name.StartsWith(GatewayNames.Prefix, StringComparison.Ordinal) ? name : null;

    // An empty UID does not count as gone. Somebody has removed that label to detach the pod from its ReplicaSet for debugging.
    private bool IsGone(string endpointUid) => endpointUid.Length > 0 && !_namesByUid.ContainsKey(endpointUid);

    /// <summary>
    /// The expected ReplicaSet name for a pod or ReplicaSet; null unless the object is this release's and has neither owner nor PicoEndpoint.
    /// </summary>
    private string? NameOfSet(V1ObjectMeta item, V1PodSpec? pod)
    {
        // Pods carry the release's label since 0.4.0. For older pods, the server that they connect to identifies the release.
        var maker = Release.MarkOf(item) is { Length: > 0 } mark ? mark : Release.Behind(pod);
        var isLost = Owners(item).Count == 0 && item.DeletionTimestamp is null && IsGone(Label(item, PicoNames.EndpointUid));
        return isLost && IsManaged(item) && maker == release && DeploymentOf(pod) is { } deployment ? $"{deployment}-{Label(item, TemplateHash)}" : null;
    }
}

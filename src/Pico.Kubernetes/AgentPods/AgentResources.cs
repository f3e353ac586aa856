using k8s.Models;
using static Pico.Kubernetes.AgentPods.PodResources;

namespace Pico.Kubernetes.AgentPods;

/// <summary>
/// Chooses an agent's requests and limits so that its pod still passes admission, and a Guaranteed pod stays Guaranteed. The agent is never left out:
/// a pod without room for it is refused, so that a rollout waits and the working pods stay.
/// </summary>
/// <remarks>
/// If every container has a CPU limit, the agent gets the largest. Under a quota on <c>limits.cpu</c>, it gets 250m at most.
/// In a Guaranteed pod, requests rise to the limits, and an autoscaler divides by them. So the sidecars share a tenth of the pod's CPU, and each gets
/// 50m to 250m. An annotated limit comes before all of these.
/// </remarks>
internal static class AgentResources
{
    private const decimal Mebibyte = 1024 * 1024;

    // Where a limit is reserved or counted against a quota, the agent's must be small.
    private const decimal CountedCpuLimit = 0.25m;
    private const decimal LeastCpuLimit = 0.05m;
    private const decimal GuaranteedCpuShare = 0.1m;
    private const decimal CpuRequest = 0.01m;
    private const decimal MemoryLimit = 128 * Mebibyte;
    private const decimal MemoryRequest = 32 * Mebibyte;

    /// <summary>Returns <paramref name="settings"/> with resources that fit.</summary>
    /// <param name="settings">What the template and the annotations ask for.</param>
    /// <param name="pod">The pod without its agent; null for an agent that runs alone.</param>
    /// <param name="facts">The pod's namespace.</param>
    /// <param name="sidecars">How many sidecars, this one included, are yet to share the room that is left.</param>
    public static SidecarSettings Fit(SidecarSettings settings, V1PodSpec? pod, NamespaceFacts facts, int sidecars = 1)
    {
        var room = pod is null ? null : CpuRoom(pod, facts, settings.StartsFirst);
        decimal? share = room is { } all ? decimal.Round(all / sidecars, 3, MidpointRounding.ToZero) : null;
        if (pod is not null && IsGuaranteedByContainers(pod))
            share = Clamp(GuaranteedCpu(pod, sidecars), null, share);
        var cpu = Fit(Cpu, settings.CpuRequest, settings.CpuLimit, pod, facts, share);
        var memory = Fit(Memory, settings.MemoryRequest, settings.MemoryLimit, pod, facts, room: null);
        return settings with { CpuRequest = cpu.Request, CpuLimit = cpu.Limit, MemoryRequest = memory.Request, MemoryLimit = memory.Limit };
    }

    /// <summary>The pod-level amounts that must rise so that they cover the agent's requests too. Empty for a pod that has room, or no such amounts.</summary>
    public static IEnumerable<(string Kind, string Resource, string Amount)> RaisedBudget(SidecarSettings settings, V1PodSpec pod)
    {
        foreach (var (resource, amount) in new[] { (Cpu, settings.CpuRequest), (Memory, settings.MemoryRequest) })
        {
            if (Quantity.Parse(amount) is not (> 0 and var own))
                continue;
            var needed = Total(pod, c => Request(c, resource), settings.StartsFirst) + own;
            if (Amount(pod.Resources?.Requests, resource) < needed)
                yield return ("requests", resource, Quantity.Write(needed));
            if (Amount(pod.Resources?.Limits, resource) < needed)
                yield return ("limits", resource, Quantity.Write(needed));
        }
    }

    private static (string Request, string Limit) Fit(
        string resource, string givenRequest, string givenLimit, V1PodSpec? pod, NamespaceFacts facts, decimal? room)
    {
        var ranges = facts.Limits.Where(l => l.Type == "Container").ToList();
        var (min, max) = (ranges.Max(r => Amount(r.Min, resource)), ranges.Min(r => Amount(r.Max, resource)));
        var ratio = facts.Limits.Min(r => Amount(r.MaxLimitRequestRatio, resource));
        // Each pod-level amount stands by itself. The agent shares one that exists, and requests nothing on top of it.
        var podLimit = Amount(pod?.Resources?.Limits, resource);
        var sharesBudget = (podLimit ?? Amount(pod?.Resources?.Requests, resource)) is not null;
        // A LimitRange would fill in a limit of its own, which may exceed the pod's.
        var needsLimit = sharesBudget && ranges.Exists(r => (Amount(r.DefaultProperty, resource) ?? Amount(r.DefaultRequest, resource) ?? min) is not null);
        var isGuaranteed = pod is not null && IsGuaranteedByContainers(pod);
        var isBounded = ratio is not null || facts.Limits.Any(r => Amount(r.Max, resource) is not null);
        var isLimitRequired = needsLimit || isBounded || HasQuota(resource, isLimit: true, facts);
        var isCounted = isGuaranteed || isLimitRequired;

        var (request, limit) = (Quantity.Parse(givenRequest), Quantity.Parse(givenLimit));
        if (request is null && limit is null && HasQuota(resource, isLimit: false, facts))
            request = resource == Cpu ? CpuRequest : MemoryRequest;
        if (limit is null && MissingLimit(resource, isCounted, pod, room) is { } missing)
            limit = Math.Max(missing, request ?? 0);
        if (sharesBudget)
            (request, limit) = (0, Clamp(limit, null, podLimit));
        limit = Clamp(limit, min, max);
        if (isGuaranteed)
            request = limit;
        else if (ratio > 0 && limit / ratio is { } least && request < least)
            request = resource == Cpu ? least : Math.Ceiling(least);
        request = Clamp(request, min, limit);
        return (Text(request, givenRequest), Text(limit, givenLimit));
    }

    // Pod-level resources alone decide the class of a pod that has them.
    private static bool IsGuaranteedByContainers(V1PodSpec pod) => !HasOwnBudget(pod) && IsGuaranteed(pod);

    // The agent is added before the forwarder, so the pod may have it already.
    private static decimal GuaranteedCpu(V1PodSpec pod, int sidecars)
    {
        var agent = SidecarLayout.Agent.Find(pod);
        var application = Total(pod, container => container == agent ? 0 : Limit(container, Cpu), startsFirst: false);
        return decimal.Round(application * GuaranteedCpuShare / (agent is null ? sidecars : sidecars + 1), 3, MidpointRounding.ToZero);
    }

    // A policy engine may demand limits too. The injector cannot see it, but it sees that every container of the pod has one.
    private static decimal? MissingLimit(string resource, bool isCounted, V1PodSpec? pod, decimal? room)
    {
        if (resource == Memory)
            return isCounted ? MemoryLimit : null;
        var limit = pod is not null && Containers(pod).All(c => Limit(c, Cpu) > 0) ? pod.Containers.Max(c => Limit(c, Cpu)) : null;
        if (isCounted)
            limit = Math.Min(limit ?? CountedCpuLimit, CountedCpuLimit);
        return Clamp(Clamp(limit, null, room), LeastCpuLimit, null);
    }

    private static decimal? CpuRoom(V1PodSpec pod, NamespaceFacts facts, bool startsFirst) => Rooms(Cpu, isLimit: true, pod, facts, startsFirst)
        .Concat(IsGuaranteed(pod) ? Rooms(Cpu, isLimit: false, pod, facts, startsFirst) : []).Min(r => (decimal?)r);

    // What is left once the pod itself is counted.
    private static IEnumerable<decimal> Rooms(string resource, bool isLimit, V1PodSpec pod, NamespaceFacts facts, bool startsFirst)
    {
        var own = Total(pod, c => isLimit ? Limit(c, resource) : Request(c, resource), startsFirst);
        foreach (var quota in facts.Quotas.Where(q => q.Spec is not null && Applies(q.Spec, pod)))
        {
            foreach (var name in QuotaNames(resource, isLimit))
            {
                if (Amount(quota.Spec.Hard, name) is { } hard)
                    yield return hard - (Amount(quota.Status?.Used, name) ?? 0) - own;
            }
        }

        if (facts.Limits.Where(l => l.Type == "Pod").Min(l => Amount(l.Max, resource)) is { } max)
            yield return max - own;
    }

    private static bool Applies(V1ResourceQuotaSpec quota, V1PodSpec pod) =>
        (quota.Scopes ?? []).All(scope => IsInScope(scope, "Exists", [], pod))
        && (quota.ScopeSelector?.MatchExpressions ?? []).All(e => IsInScope(e.ScopeName, e.OperatorProperty, e.Values ?? [], pod));

    // A pod with an agent is not BestEffort.
    private static bool IsInScope(string scope, string comparison, IList<string> values, V1PodSpec pod) => (scope, comparison) switch
    {
        ("NotBestEffort", _) => true,
        ("Terminating", _) => pod.ActiveDeadlineSeconds is not null,
        ("NotTerminating", _) => pod.ActiveDeadlineSeconds is null,
        ("PriorityClass", "In" or "NotIn") => values.Contains(pod.PriorityClassName) == (comparison == "In"),
        ("PriorityClass", _) => string.IsNullOrEmpty(pod.PriorityClassName) == (comparison == "DoesNotExist"),
        _ => false,
    };

    private static bool HasQuota(string resource, bool isLimit, NamespaceFacts facts) =>
        facts.Quotas.Any(quota => QuotaNames(resource, isLimit).Any(name => Amount(quota.Spec?.Hard, name) is not null));

    private static string[] QuotaNames(string resource, bool isLimit) => isLimit ? [$"limits.{resource}"] : [$"requests.{resource}", resource];

    private static decimal? Clamp(decimal? amount, decimal? min, decimal? max) => amount < min ? min : amount > max ? max : amount;

    private static string Text(decimal? amount, string given) => amount is { } changed && changed != Quantity.Parse(given) ? Quantity.Write(changed) : given;
}

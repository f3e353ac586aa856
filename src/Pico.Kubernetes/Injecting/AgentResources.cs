using k8s.Models;
using static Pico.Kubernetes.Injecting.PodResources;

namespace Pico.Kubernetes.Injecting;

/// <summary>Chooses an agent's requests and limits so that its pod still passes admission, and a Guaranteed pod stays Guaranteed.</summary>
internal static class AgentResources
{
    private const decimal Mebibyte = 1024 * 1024;

    // Where a limit is reserved or counted against a quota, the agent's must be small.
    private const decimal CountedCpuLimit = 0.25m;
    private const decimal LeastCpuLimit = 0.05m;
    private const decimal CpuRequest = 0.01m;
    private const decimal MemoryLimit = 128 * Mebibyte;
    private const decimal MemoryRequest = 32 * Mebibyte;

    /// <summary>Returns <paramref name="settings"/> with resources that fit.</summary>
    /// <param name="settings">What the template and the annotations ask for.</param>
    /// <param name="pod">The pod without its agent; null for an agent that runs alone.</param>
    /// <param name="facts">The pod's namespace.</param>
    public static SidecarSettings Fit(SidecarSettings settings, V1PodSpec? pod, NamespaceFacts facts)
    {
        // With pod-level resources the agent shares the pod's budget. Amounts of its own could exceed that, which the API server refuses.
        if (pod is not null && HasOwnBudget(pod))
            return settings with { CpuRequest = "", CpuLimit = "", MemoryRequest = "", MemoryLimit = "" };
        var cpu = Fit(Cpu, settings.CpuRequest, settings.CpuLimit, pod, facts);
        var memory = Fit(Memory, settings.MemoryRequest, settings.MemoryLimit, pod, facts);
        return settings with { CpuRequest = cpu.Request, CpuLimit = cpu.Limit, MemoryRequest = memory.Request, MemoryLimit = memory.Limit };
    }

    /// <summary>Tells why the namespace would admit the pod alone but not with this agent; null if that is not so.</summary>
    public static Obstacle? Shortage(SidecarSettings settings, V1PodSpec pod, NamespaceFacts facts)
    {
        (string Resource, bool IsLimit, string Amount)[] needs =
            [(Cpu, false, settings.CpuRequest), (Cpu, true, settings.CpuLimit), (Memory, false, settings.MemoryRequest), (Memory, true, settings.MemoryLimit)];
        foreach (var (resource, isLimit, amount) in needs)
        {
            if (QuotaEntered(resource, isLimit, pod, facts) is { } quota)
            {
                return new(SkipReason.NoRoom, $"with an agent the pod is not BestEffort, and the ResourceQuota {quota} then asks every container for {QuotaNames(resource, isLimit)[0]}: "
                    + "set it, then delete the pod");
            }

            foreach (var (owner, room) in Rooms(resource, isLimit, pod, facts))
            {
                if (room >= 0 && room < Quantity.Parse(amount))
                {
                    return new(SkipReason.NoRoom, $"{owner} leaves {Quantity.Write(room)} of {QuotaNames(resource, isLimit)[0]} and the agent needs {amount}: "
                        + $"raise it or lower pico.dev/{resource}-{(isLimit || IsGuaranteed(pod) ? "limit" : "request")}, then delete the pod");
                }
            }
        }

        return null;
    }

    private static (string Request, string Limit) Fit(string resource, string givenRequest, string givenLimit, V1PodSpec? pod, NamespaceFacts facts)
    {
        var ranges = facts.Limits.Where(l => l.Type == "Container").ToList();
        var (min, max) = (ranges.Max(r => Amount(r.Min, resource)), ranges.Min(r => Amount(r.Max, resource)));
        var ratio = facts.Limits.Min(r => Amount(r.MaxLimitRequestRatio, resource));
        var isGuaranteed = pod is not null && IsGuaranteed(pod);
        var isCounted = isGuaranteed || ratio is not null || HasQuota(resource, isLimit: true, facts) || facts.Limits.Any(r => Amount(r.Max, resource) is not null);

        var (request, limit) = (Quantity.Parse(givenRequest), Quantity.Parse(givenLimit));
        if (request is null && limit is null && HasQuota(resource, isLimit: false, facts))
            request = resource == Cpu ? CpuRequest : MemoryRequest;
        if (limit is null && MissingLimit(resource, isCounted, pod, facts) is { } missing)
            limit = Math.Max(missing, request ?? 0);
        limit = Clamp(limit, min, max);
        if (isGuaranteed)
            request = limit;
        else if (ratio > 0 && limit / ratio is { } least && request < least)
            request = resource == Cpu ? least : Math.Ceiling(least);
        request = Clamp(request, min, limit);
        return (Text(request, givenRequest), Text(limit, givenLimit));
    }

    // A policy engine may demand limits too. The injector cannot see it, but it sees that every container of the pod has one.
    private static decimal? MissingLimit(string resource, bool isCounted, V1PodSpec? pod, NamespaceFacts facts)
    {
        if (resource == Memory)
            return isCounted ? MemoryLimit : null;
        var limit = pod is not null && Containers(pod).All(c => Limit(c, Cpu) > 0) ? pod.Containers.Max(c => Limit(c, Cpu)) : null;
        if (isCounted)
            limit = Math.Min(limit ?? CountedCpuLimit, CountedCpuLimit);
        var room = pod is null ? null : Rooms(Cpu, isLimit: true, pod, facts).Concat(IsGuaranteed(pod) ? Rooms(Cpu, isLimit: false, pod, facts) : []).Min(r => (decimal?)r.Room);
        return Clamp(Clamp(limit, null, room), LeastCpuLimit, null);
    }

    // What is left once the pod itself is counted.
    private static IEnumerable<(string Owner, decimal Room)> Rooms(string resource, bool isLimit, V1PodSpec pod, NamespaceFacts facts)
    {
        var own = Total(pod, c => isLimit ? Limit(c, resource) : Request(c, resource));
        foreach (var quota in facts.Quotas.Where(q => q.Spec is not null && Applies(q.Spec, pod)))
        {
            foreach (var name in QuotaNames(resource, isLimit))
            {
                if (Amount(quota.Spec.Hard, name) is { } hard)
                    yield return ($"the ResourceQuota {quota.Metadata.Name}", hard - (Amount(quota.Status?.Used, name) ?? 0) - own);
            }
        }

        if (facts.Limits.Where(l => l.Type == "Pod").Min(l => Amount(l.Max, resource)) is { } max)
            yield return ("the LimitRange's maximum for a pod", max - own);
    }

    // The name of a quota that counts this amount, and that takes the pod only because of its agent.
    private static string? QuotaEntered(string resource, bool isLimit, V1PodSpec pod, NamespaceFacts facts) => !IsBestEffort(pod) ? null : facts.Quotas.FirstOrDefault(q =>
        q.Spec is { } spec && Applies(spec, pod) && Counts(spec, resource, isLimit)
        && (spec.Scopes ?? []).Concat((spec.ScopeSelector?.MatchExpressions ?? []).Select(e => e.ScopeName)).Contains("NotBestEffort"))?.Metadata.Name;

    private static bool Applies(V1ResourceQuotaSpec quota, V1PodSpec pod) =>
        (quota.Scopes ?? []).All(scope => IsInScope(scope, "Exists", [], pod))
        && (quota.ScopeSelector?.MatchExpressions ?? []).All(e => IsInScope(e.ScopeName, e.OperatorProperty, e.Values ?? [], pod));

    // A pod with an agent is not BestEffort. An unknown scope must not cost a pod its agent.
    private static bool IsInScope(string scope, string comparison, IList<string> values, V1PodSpec pod) => (scope, comparison) switch
    {
        ("NotBestEffort", _) => true,
        ("Terminating", _) => pod.ActiveDeadlineSeconds is not null,
        ("NotTerminating", _) => pod.ActiveDeadlineSeconds is null,
        ("PriorityClass", "In" or "NotIn") => values.Contains(pod.PriorityClassName) == (comparison == "In"),
        ("PriorityClass", _) => string.IsNullOrEmpty(pod.PriorityClassName) == (comparison == "DoesNotExist"),
        _ => false,
    };

    private static bool HasQuota(string resource, bool isLimit, NamespaceFacts facts) => facts.Quotas.Any(q => Counts(q.Spec, resource, isLimit));

    private static bool Counts(V1ResourceQuotaSpec? quota, string resource, bool isLimit) => QuotaNames(resource, isLimit).Any(name => Amount(quota?.Hard, name) is not null);

    private static string[] QuotaNames(string resource, bool isLimit) => isLimit ? [$"limits.{resource}"] : [$"requests.{resource}", resource];

    private static decimal? Clamp(decimal? amount, decimal? min, decimal? max) => amount < min ? min : amount > max ? max : amount;

    private static string Text(decimal? amount, string given) => amount is { } changed && changed != Quantity.Parse(given) ? Quantity.Write(changed) : given;
}

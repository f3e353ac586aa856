using k8s.Models;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.AgentPods;

/// <summary>The objects of a namespace that an agent must fit in with.</summary>
/// <param name="Quotas">Its ResourceQuotas.</param>
/// <param name="Limits">The entries of all its LimitRanges.</param>
/// <param name="Endpoints">Its PicoEndpoints.</param>
internal sealed record NamespaceFacts(IReadOnlyList<V1ResourceQuota> Quotas, IReadOnlyList<V1LimitRangeItem> Limits, IReadOnlyList<PicoEndpoint> Endpoints)
{
    /// <summary>A namespace without any of them.</summary>
    public static readonly NamespaceFacts None = new([], [], []);
}

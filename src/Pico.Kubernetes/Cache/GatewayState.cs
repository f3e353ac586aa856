using k8s.Models;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Cache;

/// <summary>What the controller keeps of an agent Deployment of its own.</summary>
/// <param name="Key">Where it stands.</param>
/// <param name="Uid">Its UID.</param>
/// <param name="OwnerUid">The UID of its PicoEndpoint; empty if it has none.</param>
/// <param name="Generation">Changes with its spec, whoever changes it.</param>
/// <param name="Trouble">Why it cannot make pods; empty if it can.</param>
/// <param name="Mark">The release that made it; empty if it has no mark.</param>
/// <param name="ConnectsTo">The release that its agents connect to; empty if that is not known.</param>
internal sealed record GatewayState(ObjectKey Key, string Uid, string OwnerUid, long Generation, string Trouble, string Mark, string ConnectsTo)
{
    /// <summary>True if it has the name and the kind of owner that a controller gives. A user's copy has not.</summary>
    public bool IsOriginal { get; private init; }

    /// <summary>The UID of the PicoEndpoint that its label names; empty if it has no such label.</summary>
    public string EndpointUid { get; private init; } = "";

    public static GatewayState Of(V1Deployment deployment) => new(
        ObjectKey.Of(deployment.Metadata),
        deployment.Metadata.Uid ?? "",
        (deployment.Metadata.OwnerReferences ?? []).FirstOrDefault(o => o.Kind == ResourceTypes.PicoEndpoints.Kind)?.Uid ?? "",
        deployment.Metadata.Generation ?? 0,
        (deployment.Status?.Conditions ?? []).FirstOrDefault(c => c is { Type: "ReplicaFailure", Status: "True" })?.Message ?? "",
        Release.MarkOf(deployment.Metadata),
        Release.Behind(deployment))
    {
        IsOriginal = LeftoverRules.IsOriginal(deployment),
        EndpointUid = deployment.GetLabel(PicoNames.EndpointUid) ?? "",
    };
}

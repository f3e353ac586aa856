namespace Pico.Kubernetes.Resources;

/// <summary>Whether a PicoEndpoint takes part, and if not, what to change.</summary>
internal sealed record Verdict(bool IsAccepted, string Reason, string Message)
{
    /// <summary>The verdict on every PicoCustomer, PicoWorkloadCluster and remote PicoEndpoint in a workload cluster.</summary>
    public static readonly Verdict NoServers = new(
        false, "NoServers",
        "This release runs no Pico servers (server.enabled is false). Create this resource in the server cluster.");

    /// <summary>True if it is not accepted, but its agents stay as they are (<see cref="PicoEndpointSpec.IdKeptBecause"/>).</summary>
    public bool KeepsAgents { get; private init; }

    /// <summary>True if agents are to serve it.</summary>
    public bool IsServed => IsAccepted || KeepsAgents;

    public static Verdict Of(PicoEndpoint endpoint, EndpointIndex index)
    {
        if (endpoint.IsRemote && endpoint.Key.Namespace != index.Home)
            return new Verdict(false, "WrongNamespace", "spec.remote gives access to another network, so it is allowed only in Pico's own namespace "
                + $"({index.Home}): ask your Pico administrator to create this resource there.");
        var problems = PicoEndpointRules.Problems(endpoint.Spec);
        if (problems.Count > 0)
            return new Verdict(false, "Invalid", string.Join("; ", problems) + ".");
        var owner = index.Owner(endpoint.Spec.EndpointId!);
        if (!endpoint.IsRemote && (owner is { IsRemote: true } || index.IsHeld(endpoint.Spec.EndpointId!)))
            return new(false, "Conflict", $"The endpoint ID \"{endpoint.Spec.EndpointId}\" is reserved for a remote endpoint: use another spec.endpointId.");
        // The record does not judge another credential or other servers. Such a resource gets its agents, but claims nothing.
        if (endpoint.Spec is { Server: null, TokenSecretRef: null } && index.Excludes(endpoint))
            return OfRecordedId(endpoint, index.Record!);
        if (owner is null || owner.Key == endpoint.Key)
            return OfOwner(endpoint.Spec);
        // Another namespace's names are nobody's business here.
        return owner.Key.Namespace == endpoint.Key.Namespace
            ? new Verdict(false, "Conflict", $"The PicoEndpoint {owner.Key.Name} already has the endpoint ID \"{endpoint.Spec.EndpointId}\": "
                + "use a different spec.endpointId, or delete that PicoEndpoint.")
            : new Verdict(false, "Conflict", $"A PicoEndpoint in another namespace claimed the endpoint ID \"{endpoint.Spec.EndpointId}\" first: "
                + "use a different spec.endpointId.");
    }

    /// <summary>The verdict on a spec with <see cref="PicoEndpointSpec.IdKeptBecause"/>, if its agents cannot stay.</summary>
    public static Verdict OfLostName(PicoEndpointSpec spec) => new(false, "Invalid", $"spec.endpointId is \"{spec.IdTemplate}\": {spec.IdKeptBecause}.");

    private static Verdict OfRecordedId(PicoEndpoint endpoint, IdRegistry record) => new(
        false, "Conflict",
        $"The endpoint ID \"{endpoint.Spec.EndpointId}\" belongs to another namespace: use a different spec.endpointId. "
        + "A client needs no PicoEndpoint, only the annotation pico.dev/forward and an item in the owner's access.clients. "
        + $"To move the ID here, an administrator runs: {IdRegistry.CommandFor(record.Key, endpoint.Spec.EndpointId!, endpoint.Key.Namespace)}");

    private static Verdict OfOwner(PicoEndpointSpec spec)
    {
        var audience = spec.HasClients ? " Only the ServiceAccounts in spec.access.clients, and tokens that list the exact ID, can reach the endpoint." : "";
        if (spec.IdKeptBecause is null)
            return new(true, "Accepted", $"The spec is valid and the endpoint ID has no conflicts.{audience}");
        var invalid = OfLostName(spec);
        var note = $"Until then, the agents keep the ID {spec.EndpointId}. Any other change to the spec takes the endpoint offline.";
        return invalid with { Message = $"{invalid.Message} {note}", KeepsAgents = true };
    }
}

using Pico.Model.Catalog;
using Pico.Model.Customers;
using Pico.Server.Auth.WorkloadClusters;

namespace Pico.Server.Auth.Catalog;

/// <summary>The kinds of owner that an endpoint ID can have.</summary>
internal enum OwnerKind
{
    /// <summary>Nobody claims the ID. A workload cluster's rule may permit it.</summary>
    None,

    /// <summary>A PicoWorkloadCluster, by an item.</summary>
    WorkloadCluster,

    /// <summary>A customer, by an entry.</summary>
    Customer,

    /// <summary>A remote PicoEndpoint.</summary>
    Remote,

    /// <summary>Pods of this cluster, by the ID registry or a PicoEndpoint.</summary>
    Namespace,
}

/// <summary>Ranks the claims on one endpoint ID. docs/security.md#endpoint-id-ownership shows the cases that users meet.</summary>
internal static class OwnershipRule
{
    /// <summary>Returns the kind of the claim that wins.</summary>
    /// <remarks>
    /// The operator's <c>EndpointIndex</c> has already ranked the PicoEndpoints and the registry's entry against each other. It leaves out those
    /// of pods if the ID is remote, or in a customer's <c>status.heldIds</c>. So a claim of pods that remains is older than the customer's.
    /// </remarks>
    public static OwnerKind Rank(WorkloadClusterItem? item, CustomerClaim? customer, EndpointClaim resource, IReadOnlyList<string>? registered)
    {
        if (item is not null)
            return OwnerKind.WorkloadCluster;
        if (registered is not null || resource is { Namespace: not null, Remote: null })
            return OwnerKind.Namespace;
        if (customer is not null)
            return OwnerKind.Customer;
        return resource.Remote is null ? OwnerKind.None : OwnerKind.Remote;
    }
}

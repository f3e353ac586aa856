using Pico.Core.Endpoints;
using Pico.Model.Catalog;
using Pico.Model.Customers;
using Pico.Server.Auth.WorkloadClusters;

namespace Pico.Server.Auth.Catalog;

/// <summary>The owner of one endpoint ID at one moment, and the settings that resources give it. The default value has no owner.</summary>
/// <param name="item">A workload cluster's claim.</param>
/// <param name="customer">A customer's claim.</param>
/// <param name="resource">The PicoEndpoints' claim.</param>
/// <param name="registered">The namespaces in the ID registry's entry.</param>
internal readonly struct EndpointDeclaration(WorkloadClusterItem? item, CustomerClaim? customer, EndpointClaim resource, IReadOnlyList<string>? registered)
{
    /// <summary>The kind of the claim that wins.</summary>
    public OwnerKind Owner { get; } = OwnershipRule.Rank(item, customer, resource, registered);

    /// <summary>True if a workload cluster or a customer has the ID, so that a token's prefix does not suffice to register it.</summary>
    public bool IsReserved => Owner is OwnerKind.WorkloadCluster or OwnerKind.Customer;

    /// <summary>The workload cluster's item, also if it is invalid; null if no cluster has the ID.</summary>
    public WorkloadClusterItem? Item => item;

    /// <summary>The name of the customer that has the ID by a valid entry; otherwise null.</summary>
    public string? Customer => Owner == OwnerKind.Customer && customer is { Entry: not null } claim ? claim.Customer.Name : null;

    /// <summary>The owner's item or entry; null if it is invalid, or the owner is of another kind.</summary>
    public CustomerEndpoint? Entry => IsReserved ? AgentsEntry : null;

    /// <summary>The <see cref="Entry"/>, or that of a customer that has lost the ID to pods. It still governs the open streams of its agents.</summary>
    public CustomerEndpoint? AgentsEntry => item is null ? customer?.Entry : item.Entry;

    /// <summary>True if a PicoEndpoint's <c>access.clients</c> protects the ID. If that resource is invalid or gone, it lists nobody.</summary>
    public bool HasResourceClients => !IsReserved && ResourcePolicy.HasClients;

    /// <summary>
    /// The ServiceAccounts that may reach the ID. They reach only the agents of <see cref="AgentsEntry"/>, or with <see cref="HasResourceClients"/>
    /// those that pass <see cref="IsListingNamespace"/>.
    /// </summary>
    public IReadOnlyList<string> Clients => HasResourceClients ? resource.Clients : item?.Clients ?? customer?.Clients ?? [];

    /// <summary>The <see cref="Clients"/>, without those of a customer that has lost the ID.</summary>
    public IReadOnlyList<string> OwnersClients => IsReserved || HasResourceClients ? Clients : [];

    /// <summary>True if the owner's item or entry is not public. That holds whatever credential its agents have.</summary>
    public bool IsPrivate => item?.IsPrivate ?? Entry is { IsPublic: false };

    /// <summary>True if the ID must lead nowhere, because its owner is suspended or invalid.</summary>
    public bool IsClosed => IsReserved && (item?.IsClosed ?? customer!.Value.IsClosed);

    /// <summary>The namespace of the PicoEndpoint that claims the ID, whether or not it is the owner; null if there is none.</summary>
    public string? ResourceNamespace => resource?.Namespace;

    /// <summary>The remote PicoEndpoint with the ID, whose Service also leads to an item or an entry; null if there is none.</summary>
    public RemoteEndpoint? Remote => resource?.Remote;

    /// <summary>The namespaces that have the ID because they registered it first; null if the registry has no say in it.</summary>
    public IReadOnlyList<string>? Registered => Owner == OwnerKind.Namespace ? registered : null;

    /// <summary>The owner, for a customer that has lost the ID; null if a customer can have it.</summary>
    public string? CustomersRival => Owner switch
    {
        OwnerKind.WorkloadCluster => "a PicoWorkloadCluster",
        OwnerKind.Namespace when ResourceNamespace is null => "pods in the server's cluster",
        OwnerKind.Namespace => "a PicoEndpoint that is not remote",
        _ => null,
    };

    /// <summary>The settings of the PicoEndpoint and of the entry together.</summary>
    public EndpointPolicy Policy => WithEntry(ResourcePolicy);

    /// <summary>The rule for open streams. Only an invalid PicoEndpoint admits nobody: it refuses new clients, but was not meant to end a session.</summary>
    public AccessRule StreamRule => WithEntry(StreamPolicy).Access;

    /// <summary>True if an open stream needs a client that names the ID in full, or is listed for it. See <see cref="StreamRule"/>.</summary>
    public bool IsPrivateForStreams => IsPrivate || StreamPolicy.HasClients;

    private EndpointPolicy StreamPolicy => ResourcePolicy.Access.Networks is [] ? EndpointPolicy.None : ResourcePolicy;

    // A tenant's PicoEndpoint has no say in an item's ID. Only administrators write a remote one.
    private EndpointPolicy ResourcePolicy => resource is null || (item is not null && Remote is null) ? EndpointPolicy.None : resource.Policy;

    /// <summary>True if <paramref name="namespaceName"/> has the PicoEndpoint that lists the <see cref="Clients"/>.</summary>
    public bool IsListingNamespace(string namespaceName) => HasResourceClients && ResourceNamespace == namespaceName;

    private EndpointPolicy WithEntry(EndpointPolicy claimed) => Entry?.Policy is { } entered && entered != claimed ? claimed.Under(entered) : claimed;
}

using Pico.Model;
using Pico.Model.Catalog;
using Pico.Model.Customers;
using Pico.Server.Auth.Customers;
using Pico.Server.Auth.WorkloadClusters;

namespace Pico.Server.Auth.Catalog;

/// <summary>
/// Answers whose endpoint an ID is. Registration, access, status, events and metrics all ask here, and never ask the sources.
/// <code>
///   workload clusters, customers, PicoEndpoints, the ID registry ─▶ OwnershipRule ─▶ EndpointDeclaration
/// </code>
/// Each answer is computed from the sources' current snapshots, so no cache delays a revocation. Thread-safe.
/// </summary>
internal sealed class EndpointCatalog : IDisposable
{
    private readonly CustomerStore _customers;
    private readonly WorkloadClusterStore _clusters;

    /// <summary>Subscribes to the sources. <paramref name="claims"/> is null outside of Kubernetes.</summary>
    public EndpointCatalog(CustomerStore customers, WorkloadClusterStore clusters, IEndpointClaims? claims)
    {
        _customers = customers;
        _clusters = clusters;
        ClaimSource = claims;
        customers.EndpointChanged += RaiseChanged;
        customers.UnknownIdsChanged += name => ManyChanged?.Invoke(id => id.StartsWith($"{name}-", StringComparison.Ordinal));
        clusters.EndpointChanged += RaiseChanged;
        clusters.RulesChanged += former => ManyChanged?.Invoke(id => former.Permit(id));
        claims?.Changed += RaiseChanged;
        claims?.Registry?.Changed += RaiseChanged;
        claims?.Released += RaiseReleased;
    }

    /// <summary>Raised for each ID whose declaration may have changed. Handlers must not wait.</summary>
    public event Action<string>? Changed;

    /// <summary>Raised for a change whose IDs cannot be listed, such as that of a rule with a prefix. The argument selects them.</summary>
    public event Action<Func<string, bool>>? ManyChanged;

    /// <inheritdoc cref="IEndpointClaims.Released"/>
    public event Action<string>? Released;

    /// <summary>The customers, by name.</summary>
    public ICustomerDirectory Customers => _customers;

    /// <summary>The workload clusters, by name.</summary>
    public IWorkloadClusterDirectory WorkloadClusters => _clusters;

    /// <summary>The PicoEndpoints and the ID registry, for <see cref="RegistrationRule"/> and the server's start; null if there are none.</summary>
    public IEndpointClaims? ClaimSource { get; }

    /// <summary>Where the ID registry is kept, for people; empty if there is none.</summary>
    public string RegistryName => ClaimSource?.Registry?.Source ?? "";

    /// <summary>True if this server can have customers or workload clusters.</summary>
    public bool HasSites => _customers.IsEnabled || _clusters.IsEnabled;

    /// <summary>True if this server has any source.</summary>
    public bool IsEnabled => HasSites || ClaimSource is not null;

    /// <summary>The IDs that valid entries and all items reserve, each once. An entry that has lost its ID is left out.</summary>
    public IEnumerable<(string Id, EndpointDeclaration Declaration)> Reserved =>
        from id in IdsOf(_customers.All).Union(_clusters.Items.Select(static item => item.Id))
        let declaration = Find(id)
        where declaration.IsReserved
        select (id, declaration);

    /// <summary>Returns the declaration of <paramref name="endpointId"/>, in either case. Allocates nothing.</summary>
    public EndpointDeclaration Find(ReadOnlySpan<char> endpointId) => new(
        _clusters.FindItem(endpointId),
        _customers.List.FindClaim(endpointId),
        ClaimSource?.Find(endpointId) ?? EndpointClaim.None,
        ClaimSource?.Registry?.NamespacesOf(endpointId));

    /// <summary>Says which resources this server has never read, so that it cannot enforce their rules; null once it has read all.</summary>
    public string? ExplainUnread()
    {
        if (ClaimSource is { Known.IsCompleted: false })
            return Explain("PicoEndpoints");
        if (_customers.MayHaveUnread)
            return Explain("PicoCustomers");
        return _clusters.IsKnown ? null : Explain("PicoWorkloadClusters");

        static string Explain(string resources) => $"this server has not been able to read {resources} yet; its log has the cause";
    }

    /// <summary>The IDs of the entries of <paramref name="customers"/>, without those that they lose to another owner.</summary>
    public IEnumerable<string> FindIdsLeftTo(IEnumerable<Customer> customers) => IdsOf(customers).Where(id => Find(id).CustomersRival is null);

    /// <summary>The IDs that the customer <paramref name="name"/> has; empty if there is no such customer.</summary>
    public IEnumerable<string> IdsOfCustomer(string name) => _customers.Find(name) is { } customer ? FindIdsLeftTo([customer]) : [];

    /// <summary>The site that answers for <paramref name="endpointId"/> at shared limits. It follows from resources alone, so every server knows it.</summary>
    public SiteId SiteOf(string endpointId) => Find(endpointId) switch
    {
        { Item: { } item } => new(SiteId.Cluster, item.Cluster),
        { Customer: { } customer } => new(SiteId.Customer, customer),
        var other => _clusters.Snapshot.Rules.FindSite(endpointId, needsName: other.ResourceNamespace is not null) ?? SiteId.Others,
    };

    /// <summary>True if this server has yet to list the workload clusters or the PicoEndpoints, and one of those may list clients for the ID.</summary>
    public bool MayLackClientsOf(string endpointId)
    {
        var awaitsList = _clusters.AwaitsList || ClaimSource is { Known.IsCompleted: false };
        return awaitsList && Find(endpointId) is { IsReserved: false, HasResourceClients: false };
    }

    /// <summary>True if the entry for <paramref name="endpointId"/> has <c>from</c>, and no controller makes a network policy of it.</summary>
    public bool HasUnenforcedFrom(string endpointId) => _customers.IsOfFile && Find(endpointId).Entry is { HasFrom: true };

    /// <summary>Unsubscribes from the PicoEndpoints, which can outlive the server.</summary>
    public void Dispose()
    {
        ClaimSource?.Changed -= RaiseChanged;
        ClaimSource?.Registry?.Changed -= RaiseChanged;
        ClaimSource?.Released -= RaiseReleased;
    }

    private static IEnumerable<string> IdsOf(IEnumerable<Customer> customers) =>
        customers.SelectMany(static customer => customer.Endpoints, static (_, entry) => entry.Id);

    private void RaiseChanged(string endpointId) => Changed?.Invoke(endpointId);

    private void RaiseReleased(string endpointId) => Released?.Invoke(endpointId);
}

using Pico.Model.Catalog;
using Pico.Server.Auth.WorkloadClusters;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Auth.Catalog;

/// <summary>
/// Decides who may register an endpoint ID. (1) A claimed ID is reserved for its namespace, and for other issuers' tokens that name it in full. (2)
/// An unclaimed ID is open to all of the cluster's ServiceAccounts, or with <see cref="UnclaimedPolicy.Prefix"/> to the namespace that prefixes it.
/// (3) Until the claims are known, a token must name the ID in full. (4) So it must for a remote endpoint, which no ServiceAccount of
/// this cluster gets. (5) So it must for an ID in a customer's record or a cluster's items, which no anonymous agent gets.
/// An item counts as naming its ID for its own namespace. (6) A customer gets only what its record has. Without claims and records, tokens alone decide.
/// (7) A ServiceAccount of this cluster that passes all that still needs its namespace in the <see cref="IIdRegistry"/>, or an ID that is free.
/// </summary>
/// <param name="gates">Has the catalog, and verifies customers' secrets.</param>
/// <param name="unclaimed">Who may register an ID that nobody claims.</param>
internal sealed class RegistrationRule(AuthGates gates, UnclaimedPolicy unclaimed)
{
    private const string Code = "endpoint_not_permitted";

    private readonly EndpointCatalog _catalog = gates.Catalog;

    private IIdRegistry? Registry => _catalog.ClaimSource?.Registry;

    /// <summary>Null if the agent with <paramref name="token"/> may have <paramref name="endpointId"/>, else the reason.</summary>
    public string? Authorize(VerifiedToken token, string endpointId, EndpointProtocol protocol = default)
    {
        var declared = _catalog.Find(endpointId);
        if (token.Customer.Length > 0)
            return AuthorizeCustomer(token, endpointId, protocol, declared); // 6
        var isOwnItem = token.Grant is not null && token.Issuer == declared.Item?.Cluster;
        if (isOwnItem && AuthorizeInOwnCluster(token, declared.Item!) is { } misfit)
            return misfit;
        if (!token.Endpoints.Permit(endpointId))
            return $"{Code}: the token does not permit '{endpointId}'; it permits {token.Endpoints}{NameRule(token)}";
        if (declared.IsReserved)
            return AuthorizeAtReservedId(token, endpointId); // 5
        if (_catalog.ClaimSource is not { } claims || token == VerifiedToken.Anonymous || token.Endpoints.Name(endpointId))
            return null;
        if (!claims.Known.IsCompletedSuccessfully)
            return $"{Code}: the namespace that owns endpoint {endpointId} is unknown: this server has not been able to read PicoEndpoints yet"; // 3
        if (declared.Remote is not null) // 4
        {
            return token.Namespace.Length > 0
                ? $"{Code}: endpoint {endpointId} is remote, so a ServiceAccount cannot register it; use a token that lists its exact ID"
                : $"{Code}: endpoint {endpointId} is remote, so a token must list its exact ID, but this token permits {token.Endpoints}";
        }

        if (declared.ResourceNamespace is { } owner)
            return token.Namespace == owner ? AuthorizeByRegistry(token, endpointId) : ExplainOwner(token, endpointId, owner); // 1
        return unclaimed == UnclaimedPolicy.Open || token.Namespace.Length == 0 || BeginsWith(endpointId, token.Namespace) // 2
            ? AuthorizeByRegistry(token, endpointId)
            : $"{Code}: no PicoEndpoint claims {endpointId} in namespace {token.Namespace}; an unclaimed ID must begin with '{token.Namespace}-'";
    }

    /// <summary>True if <paramref name="token"/> is of a namespace that the registry does not list for <paramref name="endpointId"/>.</summary>
    public bool IsUnrecorded(VerifiedToken token, string endpointId) =>
        token.Namespace.Length > 0 && Registry is { } registry && registry.NamespacesOf(endpointId)?.Contains(token.Namespace) != true;

    /// <summary>As <see cref="IIdRegistry.RecordAsync"/>, for a token that <see cref="IsUnrecorded"/>.</summary>
    public Task<string?> RecordAsync(VerifiedToken token, string endpointId) => Registry!.RecordAsync(endpointId, token.Namespace);

    /// <summary>As <see cref="IIdRegistry.RecordAdmitted"/>, for a token that <see cref="IsUnrecorded"/>.</summary>
    public void RecordAdmitted(VerifiedToken token, string endpointId) => Registry!.RecordAdmitted(endpointId, token.Namespace);

    /// <summary>
    /// Records the namespace of the PicoEndpoint that has kept <paramref name="endpointId"/> from an agent.
    /// Its own agents may never do that, and after a typo in the resource, the waiting agent would have the ID for good.
    /// </summary>
    public void RecordClaim(string endpointId)
    {
        if (_catalog.Find(endpointId).ResourceNamespace is { } owner && MayReserve(endpointId, owner))
            Registry!.RecordAdmitted(endpointId, owner);
    }

    /// <summary>True if the registry lacks <paramref name="namespaceName"/> for the ID, although its ServiceAccounts would be admitted.</summary>
    public bool MayReserve(string endpointId, string namespaceName)
    {
        var account = VerifiedToken.Anonymous with { Namespace = namespaceName };
        return IsUnrecorded(account, endpointId) && Authorize(account, endpointId) is null;
    }

    /// <summary>The customer for whose ID a refused JWT was made; null if there is none. A token that permits every endpoint may be anybody's.</summary>
    public string? FindCustomer(VerifiedToken? token, IEnumerable<string>? endpoints) => token is null || token.Endpoints.Items.Contains("*")
        ? null
        : endpoints?.Where(id => token.Endpoints.Permit(id)).Select(id => _catalog.Find(id).Customer).FirstOrDefault(name => name is not null);

    /// <inheritdoc cref="IIdRegistry.FindRolloutObstacle"/>
    public string? FindRolloutObstacle() => Registry?.FindRolloutObstacle();

    /// <summary>The refusal of an ID that cannot be recorded now, because of <paramref name="obstacle"/>.</summary>
    public static string ExplainUnrecorded(string endpointId, string? obstacle) =>
        $"{Code}: this server cannot record the namespace of endpoint {endpointId} yet: {obstacle}";

    /// <summary>Why <paramref name="token"/> may not have an ID that is a customer's or a cluster's; null if it may, or if its own record decides.</summary>
    public static string? AuthorizeAtReservedId(VerifiedToken token, string endpointId) => token.Customer.Length > 0 || token.Endpoints.Name(endpointId)
        ? null
        : $"{Code}: endpoint {endpointId} belongs to a customer or a workload cluster: registering it requires that customer's secret, "
            + $"an item in that cluster's spec.endpoints, or a token that lists its exact ID{NameRule(token)}";

    // 7
    private string? AuthorizeByRegistry(VerifiedToken token, string endpointId)
    {
        if (!IsUnrecorded(token, endpointId) || Registry is not { } registry)
            return null;
        if (!registry.Known.IsCompleted)
            return ExplainUnrecorded(endpointId, registry.Obstacle);
        if (registry.NamespacesOf(endpointId) is { } owners)
            return $"{Code}: endpoint {endpointId} belongs to {(owners.Count > 0 ? $"namespace {string.Join(", ", owners)}" : "no namespace")}";
        if (!gates.Clusters.IsKnown)
            return ExplainUnrecorded(endpointId, "it has not loaded the PicoWorkloadClusters");
        if (!gates.Clusters.Snapshot.Rules.IsForOtherNamespaces(endpointId, token.Namespace))
            return null;
        return $"{Code}: a workload cluster's rule gives endpoint {endpointId} to another namespace; "
            + $"to share it, an administrator runs: {registry.CommandFor(endpointId, token.Namespace)}";
    }

    // Only the item's own cluster may learn what is wrong with it.
    private static string? AuthorizeInOwnCluster(VerifiedToken token, WorkloadClusterItem item)
    {
        if (item.Entry is null)
            return $"{Code}: the item for {item.Id} in PicoWorkloadCluster {item.Cluster} is invalid; the server's operator must fix it";
        if (token.Endpoints.Name(item.Id))
            return null;
        return token.Grant!.FindMissingKey() is { } missing
            ? $"{Code}: {missing.Reason}"
            : $"{Code}: PicoWorkloadCluster {item.Cluster} permits {item.Id} to the namespace {item.Namespace}, but this pod is in {token.AccountNamespace}";
    }

    // The answer depends on the customer's own record alone, so it does not show whether another customer has the ID.
    private string? AuthorizeCustomer(VerifiedToken token, string endpointId, EndpointProtocol protocol, EndpointDeclaration declared)
    {
        var customers = gates.Customers;
        if (customers.FindWithdrawal(token) is { } withdrawal)
            return $"{Code}: {withdrawal.Reason}";
        var own = customers.Find(token.Customer)?.Endpoints ?? [];
        if (own.FirstOrDefault(entry => entry.Id == endpointId) is not { } permitted)
        {
            if (customers.Find(token.Customer)?.WrongIds.Contains(endpointId) == true)
                return $"{Code}: the entry for {endpointId} in PicoCustomer {token.Customer} is invalid; the server's operator must fix it";
            var ids = string.Join(", ", own.Select(entry => entry.Id).DefaultIfEmpty("no endpoint"));
            return $"{Code}: PicoCustomer {token.Customer} does not permit '{endpointId}'; it permits {ids}";
        }

        if (declared.CustomersRival is { } rival)
            return $"{Code}: endpoint {endpointId} belongs to {rival}; the server's operator must rename one of the two endpoints";
        if (permitted.Protocol is null || permitted.IsTcp == (protocol == EndpointProtocol.Tcp))
            return null;
        return permitted.IsTcp
            ? $"protocol_mismatch: the PicoCustomer lists {endpointId} as TCP, but the agent offers HTTP; use a tcp:// address"
            : $"protocol_mismatch: the PicoCustomer lists {endpointId} as {permitted.Protocol}, but the agent offers TCP; use the same protocol in both";
    }

    private static string NameRule(VerifiedToken token) =>
        token.IsOfWorkloadCluster ? $". Check the rule for namespace {token.AccountNamespace} in workload cluster {token.Issuer}" : "";

    private static string ExplainOwner(VerifiedToken token, string endpointId, string owner) =>
        $"{Code}: endpoint {endpointId} belongs to namespace {owner}{Hint(token)}";

    private static string Hint(VerifiedToken token) => token.Namespace.Length > 0 ? "" : "; a token from another issuer must list the endpoint's exact ID";

    private static bool BeginsWith(string endpointId, string @namespace) =>
        endpointId.StartsWith(@namespace, StringComparison.OrdinalIgnoreCase) && (endpointId.Length == @namespace.Length || endpointId[@namespace.Length] == '-');
}

/// <summary>Who may register an endpoint ID that no namespace claims.</summary>
public enum UnclaimedPolicy
{
    /// <summary>Every ServiceAccount of the cluster.</summary>
    Open,

    /// <summary>Those of the namespace <c>shop</c> what is called <c>shop</c> or begins with <c>shop-</c>.</summary>
    Prefix,
}

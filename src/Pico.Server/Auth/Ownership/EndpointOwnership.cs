using Pico.Model;
using Pico.Server.Auth.WorkloadClusters;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Auth.Ownership;

/// <summary>
/// Decides who may register an endpoint ID. (1) A claimed ID is reserved for its namespace, and for other issuers' tokens that name it in full. (2)
/// An unclaimed ID is open to all of the cluster's ServiceAccounts, or with <see cref="UnclaimedPolicy.Prefix"/> to the namespace that prefixes it.
/// (3) Until the claims are known, a token must name the ID in full. (4) So it must for a remote endpoint, which no ServiceAccount of
/// this cluster gets. (5) So it must for an ID in a customer's record or a cluster's items, which no anonymous agent gets.
/// An item counts as naming its ID for its own namespace. (6) A customer gets only what its record has. Without claims and records, tokens alone decide.
/// (7) A ServiceAccount of this cluster that passes all that still needs its namespace in the <see cref="IIdRecord"/>, or an ID that is free.
/// </summary>
internal sealed class EndpointOwnership(IEndpointClaims? knownClaims, UnclaimedPolicy unclaimed, EndpointEntries? entries = null)
{
    private const string Code = "endpoint_not_permitted";

    /// <summary>True if the node can have customers' entries or clusters' items.</summary>
    public bool HasRecords => entries is { IsEnabled: true };

    /// <summary>The record of which namespace registered each ID first; null if there is none.</summary>
    public IIdRecord? Record => knownClaims?.Record;

    /// <summary>The entry that holds <paramref name="endpointId"/>. A workload of this cluster comes before a customer, but after a cluster.</summary>
    public EndpointEntry FindEntry(string endpointId)
    {
        var entry = FindWrittenEntry(endpointId);
        return entry is { IsReserved: true, Item: null } && IsOfWorkload(endpointId) ? default : entry;
    }

    /// <summary>The entry for <paramref name="endpointId"/>, also if a PicoEndpoint has taken that ID.</summary>
    public EndpointEntry FindWrittenEntry(string endpointId) => entries?.Find(endpointId) ?? default;

    /// <summary>The site that answers for <paramref name="endpointId"/> at shared limits. It follows from resources alone, so every server knows it.</summary>
    public SiteId SiteOf(string endpointId)
    {
        var entry = FindEntry(endpointId);
        if (entry.Item is { } item)
            return new(SiteId.Cluster, item.Cluster);
        if (entry.Customer is { } customer)
            return new(SiteId.Customer, customer);
        var isClaimed = knownClaims?.OwnerOf(endpointId) is not null;
        return entries?.Clusters.Snapshot.Rules.FindSite(endpointId, needsName: isClaimed) ?? SiteId.Others;
    }

    /// <summary>Null if the agent with <paramref name="token"/> may have <paramref name="endpointId"/>, else the reason.</summary>
    public string? Judge(VerifiedToken token, string endpointId, EndpointProtocol protocol = default)
    {
        if (token.Customer.Length > 0)
            return JudgeCustomer(token, endpointId, protocol); // 6
        var entry = FindEntry(endpointId);
        if (entry.Item is { } item && token.Grant is not null && token.Issuer == item.Cluster && JudgeInOwnCluster(token, item) is { } misfit)
            return misfit;
        if (!token.Endpoints.Permit(endpointId))
            return $"{Code}: the token does not permit '{endpointId}'; it permits {token.Endpoints}{NameRule(token)}";
        if (entry.IsReserved && JudgeAtCustomersId(token, endpointId) is { } refusal) // 5
            return refusal;
        if (knownClaims is not { } claims || token == VerifiedToken.Anonymous || token.Endpoints.Name(endpointId))
            return null;
        if (!claims.Known.IsCompletedSuccessfully)
            return $"{Code}: the namespace that owns endpoint {endpointId} is unknown: this server has not been able to read PicoEndpoints yet"; // 3
        if (claims.Remotes?.Find(endpointId) is not null) // 4
        {
            return token.Namespace.Length > 0
                ? $"{Code}: endpoint {endpointId} is remote, so a ServiceAccount cannot register it; use a token that lists its exact ID"
                : $"{Code}: endpoint {endpointId} is remote, so a token must list its exact ID, but this token permits {token.Endpoints}";
        }

        if (claims.OwnerOf(endpointId) is { } owner)
            return token.Namespace == owner ? JudgeByRecord(token, endpointId) : ExplainOwner(token, endpointId, owner); // 1
        return unclaimed == UnclaimedPolicy.Open || token.Namespace.Length == 0 || BeginsWith(endpointId, token.Namespace) // 2
            ? JudgeByRecord(token, endpointId)
            : $"{Code}: no PicoEndpoint claims {endpointId} in namespace {token.Namespace}; an unclaimed ID must begin with '{token.Namespace}-'";
    }

    /// <summary>True if <paramref name="token"/> is of a namespace that the record does not list for <paramref name="endpointId"/>.</summary>
    public bool IsUnrecorded(VerifiedToken token, string endpointId) =>
        token.Namespace.Length > 0 && Record is { } record && record.NamespacesOf(endpointId)?.Contains(token.Namespace) != true;

    /// <summary>
    /// Records the namespace of the PicoEndpoint that has kept <paramref name="endpointId"/> from an agent.
    /// Its own agents may never do that, and after a typo in the resource, the waiting agent would have the ID for good.
    /// </summary>
    public void RecordClaim(string endpointId)
    {
        if (knownClaims?.OwnerOf(endpointId) is { } owner && MayReserve(endpointId, owner))
            Record!.RecordAdmitted(endpointId, owner);
    }

    /// <summary>True if the record lacks <paramref name="namespaceName"/> for the ID, although its ServiceAccounts would be admitted.</summary>
    public bool MayReserve(string endpointId, string namespaceName)
    {
        var account = VerifiedToken.Anonymous with { Namespace = namespaceName };
        return IsUnrecorded(account, endpointId) && Judge(account, endpointId) is null;
    }

    /// <summary>The refusal of an ID that cannot be recorded now, because of <paramref name="obstacle"/>.</summary>
    public static string ExplainUnrecorded(string endpointId, string? obstacle) =>
        $"{Code}: this server cannot record the namespace of endpoint {endpointId} yet: {obstacle}";

    /// <summary>Why <paramref name="token"/> may not have an ID that is a customer's or a cluster's; null if it may, or if its own record decides.</summary>
    public static string? JudgeAtCustomersId(VerifiedToken token, string endpointId) => token.Customer.Length > 0 || token.Endpoints.Name(endpointId)
        ? null
        : $"{Code}: endpoint {endpointId} belongs to a customer or a workload cluster: registering it requires that customer's secret, "
            + $"an item in that cluster's spec.endpoints, or a token that lists its exact ID{NameRule(token)}";

    // 7
    private string? JudgeByRecord(VerifiedToken token, string endpointId)
    {
        if (!IsUnrecorded(token, endpointId) || Record is not { } record)
            return null;
        if (!record.Known.IsCompleted)
            return ExplainUnrecorded(endpointId, record.Obstacle);
        if (record.NamespacesOf(endpointId) is { } owners)
            return $"{Code}: endpoint {endpointId} belongs to {(owners.Count > 0 ? $"namespace {string.Join(", ", owners)}" : "no namespace")}";
        if (entries is { Clusters.IsKnown: false })
            return ExplainUnrecorded(endpointId, "it has not loaded the PicoWorkloadClusters");
        if (entries?.Clusters.Snapshot.Rules.IsForOtherNamespaces(endpointId, token.Namespace) != true)
            return null;
        return $"{Code}: a workload cluster's rule gives endpoint {endpointId} to another namespace; "
            + $"to share it, an administrator runs: {record.CommandFor(endpointId, token.Namespace)}";
    }

    // Only the item's own cluster may learn what is wrong with it.
    private static string? JudgeInOwnCluster(VerifiedToken token, ClusterItem item)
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
    private string? JudgeCustomer(VerifiedToken token, string endpointId, EndpointProtocol protocol)
    {
        var customers = entries!.Customers;
        if (customers.FindWithdrawal(token) is { } withdrawal)
            return $"{Code}: {withdrawal.Reason}";
        var own = customers.List.Find(token.Customer)?.Endpoints ?? [];
        if (own.FirstOrDefault(entry => entry.Id == endpointId) is not { } permitted)
        {
            if (customers.List.Find(token.Customer)?.WrongIds.Contains(endpointId) == true)
                return $"{Code}: the entry for {endpointId} in PicoCustomer {token.Customer} is invalid; the server's operator must fix it";
            var ids = string.Join(", ", own.Select(entry => entry.Id).DefaultIfEmpty("no endpoint"));
            return $"{Code}: PicoCustomer {token.Customer} does not permit '{endpointId}'; it permits {ids}";
        }

        if (entries.Find(endpointId).Item is not null)
            return $"{Code}: endpoint {endpointId} belongs to a PicoWorkloadCluster; the server's operator must rename one of the two endpoints";
        if (IsOfWorkload(endpointId))
            return $"{Code}: endpoint {endpointId} belongs to {NameWorkload(endpointId)}; the server's operator must rename one of the two endpoints";
        if (permitted.Protocol is null || permitted.IsTcp == (protocol == EndpointProtocol.Tcp))
            return null;
        return permitted.IsTcp
            ? $"protocol_mismatch: the PicoCustomer lists {endpointId} as TCP, but the agent offers HTTP; use a tcp:// address"
            : $"protocol_mismatch: the PicoCustomer lists {endpointId} as {permitted.Protocol}, but the agent offers TCP; use the same protocol in both";
    }

    private bool IsOfWorkload(string endpointId) =>
        Record?.NamespacesOf(endpointId) is not null || (knownClaims?.OwnerOf(endpointId) is not null && knownClaims.Remotes?.Find(endpointId) is null);

    private string NameWorkload(string endpointId) =>
        knownClaims?.OwnerOf(endpointId) is null ? "pods in the server's cluster" : "a PicoEndpoint that is not remote";

    private static string NameRule(VerifiedToken token) =>
        token.IsOfWorkloadCluster ? $". Check the rule for namespace {token.AccountNamespace} in workload cluster {token.Issuer}" : "";

    private static string ExplainOwner(VerifiedToken token, string endpointId, string owner) =>
        $"{Code}: endpoint {endpointId} belongs to namespace {owner}{Hint(token)}";

    private static string Hint(VerifiedToken token) => token.Namespace.Length > 0 ? "" : "; a token from another issuer must list the endpoint's exact ID";

    private static bool BeginsWith(string endpointId, string @namespace) =>
        endpointId.StartsWith(@namespace, StringComparison.OrdinalIgnoreCase) && (endpointId.Length == @namespace.Length || endpointId[@namespace.Length] == '-');
}

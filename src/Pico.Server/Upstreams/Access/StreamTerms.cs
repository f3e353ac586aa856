using Pico.Core.Endpoints;
using Pico.Model.Customers;
using Pico.Server.Auth.Catalog;
using Pico.Server.Auth.WorkloadClusters;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams.Access;

/// <summary>
/// The conditions that this node's records and PicoEndpoints set for one endpoint's open streams.
/// Of the agents' settings, only the <c>access</c> of a stream's own agent counts, so that one misconfigured replica cannot disconnect every client.
/// Has no side effects.
/// </summary>
internal sealed class StreamTerms(EndpointDeclaration declaration)
{
    /// <summary>Who may be a client.</summary>
    public AccessRule Rule { get; } = declaration.StreamRule;

    /// <inheritdoc cref="EndpointDeclaration.AgentsEntry"/>
    public CustomerEndpoint? Entry => declaration.AgentsEntry;

    /// <inheritdoc cref="EndpointDeclaration.IsPrivateForStreams"/>
    public bool IsDeclaredPrivate => declaration.IsPrivateForStreams;

    /// <summary>True if an entry, an item or a PicoEndpoint says which ServiceAccounts may be clients.</summary>
    public bool HasClients => Entry is not null || declaration.HasResourceClients;

    /// <inheritdoc cref="EndpointDeclaration.Item"/>
    public WorkloadClusterItem? Item => declaration.Item;

    /// <summary>Why the endpoint is closed; null if it is open. A customer's valid entry is closed only by a suspension.</summary>
    public Withdrawal? Closure => declaration switch
    {
        { IsClosed: false } => null,
        { Item.IsSuspended: true } => Withdrawal.ClusterSuspended,
        { Item: not null } => Withdrawal.ClosedItem,
        { Entry: null } => Withdrawal.WrongEntry,
        _ => Withdrawal.Suspended,
    };

    /// <summary>False for a customer's agent at the ID of <paramref name="item"/>, and for a bound registration at an ID that has no item.</summary>
    public static bool IsOfKind(Upstream upstream, WorkloadClusterItem? item) => upstream is LocalUpstream { IsBound: true } == (item is not null);

    /// <summary>Why no stream may pass <paramref name="upstream"/>, whoever its client is; null if one may.</summary>
    public Withdrawal? FindWithdrawal(Upstream upstream)
    {
        if (Closure is { } closure)
            return closure;
        if (upstream is LocalUpstream local && local.HasLostRule(isReserved: declaration.ResourceNamespace is not null || Entry is not null))
            return Withdrawal.NoRule;
        // An agent that registered here with a customer's secret needed a matching entry. If none matches now, its permission was withdrawn.
        var isPermitted = Entry is not null && (Entry.Protocol is null || Entry.IsTcp == (upstream.Protocol == EndpointProtocol.Tcp));
        return upstream.IsOfCustomer && !(isPermitted && IsOfKind(upstream, Item)) ? Withdrawal.NoEntry : null;
    }

    /// <summary>Why <paramref name="client"/> may not send to <paramref name="upstream"/>; null if it may. Its token's validity is not checked.</summary>
    /// <param name="endpointId">The endpoint.</param>
    /// <param name="client">The client; null for a relayed stream.</param>
    /// <param name="upstream">The upstream; null if none is chosen yet.</param>
    public Withdrawal? FindWithdrawal(string endpointId, AdmittedClient? client, Upstream? upstream)
    {
        if (client is { IsAccount: true } && upstream is not null && !ServesAccounts(upstream))
            return declaration.Clients.Count > 0 ? Withdrawal.OtherAgent : Withdrawal.Of(AccessRefusal.Unlisted);
        if ((upstream is null ? Closure : FindWithdrawal(upstream)) is { } withdrawal)
            return withdrawal;
        if (client?.Account is { } account && upstream?.NodeLists(account) == false)
            return Withdrawal.Of(AccessRefusal.Unlisted);
        if (upstream is LocalUpstream local && IsRefusedBy(local.AgentAccess, endpointId, client))
            return Withdrawal.ByAgent;
        return Withdrawal.Of(client?.FindRefusal(endpointId, Rule, isPrivate: upstream is not null && IsPrivate(upstream)));
    }

    /// <summary>Why the rule or a private entry refuses <paramref name="client"/>, whichever agent serves the endpoint.</summary>
    public AccessRefusal FindRefusal(AdmittedClient client, string endpointId) =>
        client.FindRefusal(endpointId, Rule, isPrivate: IsDeclaredPrivate);

    /// <summary>True if only the endpoint's own ports, and tokens that name it without a wildcard, may lead to <paramref name="upstream"/>.</summary>
    public bool IsPrivate(Upstream upstream) => IsDeclaredPrivate || (upstream.IsOfCustomer && Entry is not { IsPublic: true });

    /// <summary>
    /// The rule for another server's clients of <paramref name="upstreams"/>. That server cannot tell these agents apart, so their <c>access</c>
    /// counts only if they agree.
    /// </summary>
    public AccessRule RuleFor(IEnumerable<Upstream> upstreams) =>
        upstreams.OfType<LocalUpstream>().Select(static local => local.AgentAccess).Distinct().ToArray() is [{ Restricts: true } shared]
            ? new EndpointPolicy { Access = shared }.Under(new() { Access = Rule }).Access
            : Rule;

    // A stream outlives its registration, and a resume needs none. So a local agent is judged by the declaration, and not as it was routed.
    private bool ServesAccounts(Upstream upstream) => upstream switch
    {
        LocalUpstream local when declaration.HasResourceClients => declaration.IsListingNamespace(local.Namespace),
        LocalUpstream local => local.LeadsToCustomer,
        _ => upstream.ServesAccounts,
    };

    // The client of a relayed stream is authorized by its own server. A preflight is over at once, and a resource may have exempted it.
    private static bool IsRefusedBy(AccessRule agentRule, string endpointId, AdmittedClient? client) => client is { } known
        ? !known.IsPreflight && known.WithoutUnread().FindRefusal(endpointId, agentRule, isPrivate: false) != AccessRefusal.None
        : agentRule.Networks is [];
}

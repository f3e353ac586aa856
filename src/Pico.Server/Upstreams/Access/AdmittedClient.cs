using System.Net;
using Pico.Core.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Node;

namespace Pico.Server.Upstreams.Access;

/// <summary>Why an endpoint refuses a client. If several reasons apply, the first one counts.</summary>
internal enum AccessRefusal : byte
{
    /// <summary>The client is admitted.</summary>
    None,

    /// <summary>The client is a ServiceAccount, and no record with this endpoint lists it.</summary>
    Unlisted,

    /// <summary>The endpoint is private. The client is not at one of its own ports, and has no token that names it without a wildcard.</summary>
    Private,

    /// <summary>The access rule requires a token, and the client has none that permits the endpoint.</summary>
    Token,

    /// <summary>The access rule does not admit the client's address.</summary>
    Address,
}

/// <summary>
/// The facts about a client that an endpoint's access rule checks.
/// <see cref="FindRefusal"/> is the only implementation of that check, for new clients, open streams and clients that wait for a restart.
/// </summary>
/// <param name="Address">The address that access rules judge; null if it is in doubt.</param>
/// <param name="Token">Its token; null if admission verified none.</param>
/// <param name="IsAtOwnPort">It came in at one of the endpoint's own ports.</param>
/// <param name="IsPreflight">Its request is a CORS preflight.</param>
internal readonly record struct AdmittedClient(IPAddress? Address, VerifiedToken? Token, bool IsAtOwnPort, bool IsPreflight = false)
{
    /// <inheritdoc cref="ClientOrigin.Named"/>
    public IPAddress?[]? Named { get; init; }

    /// <summary>All addresses that an allowlist must contain.</summary>
    public ClientOrigin Origin => new(Address, Named);

    /// <summary>The client without its <see cref="ClientOrigin.Unread"/> addresses. A rule that refuses this client would also refuse it with them.</summary>
    public AdmittedClient WithoutUnread() => Named == ClientOrigin.Unread ? this with { Named = null } : this;

    /// <summary>True if the client chose its destination, so that only <see cref="UpstreamTraits.TakesDestinations"/> upstreams may serve it.</summary>
    public bool NeedsProxy { get; init; }

    /// <summary>True for a ServiceAccount, which needs an upstream that <see cref="Upstream.ServesAccounts"/>.</summary>
    public bool IsAccount => Token is { IsClientAccount: true };

    /// <summary>Its ServiceAccount as <c>namespace/name</c>; null unless it <see cref="IsAccount"/>.</summary>
    public string? Account => IsAccount ? Token!.Account : null;

    /// <summary>
    /// True if the client may learn that <paramref name="endpoint"/> exists. This check restricts only ServiceAccounts.
    /// The endpoint is hidden if its resource does not list the account, or if only agents other than that resource's serve the endpoint.
    /// </summary>
    public bool MayKnow(EndpointUpstreams endpoint) =>
        !IsAccount || (Token!.Endpoints.Name(endpoint.EndpointId) && !endpoint.HasOnlyOtherAgents && !IsUnlistedByTunnelNodes(endpoint));

    /// <summary>True if the client is a ServiceAccount, and each node with a tunnel that could serve it refuses it by its own <c>clients</c>.</summary>
    public bool IsUnlistedByTunnelNodes(EndpointUpstreams endpoint)
    {
        if (Account is not { } account)
            return false;
        var hasAgent = false;
        foreach (var upstream in endpoint.Upstreams)
        {
            if (upstream.ServesAccounts && upstream.NodeLists(account))
                return false;
            hasAgent |= upstream.ServesAccounts;
        }

        return hasAgent;
    }

    /// <summary>Returns why <paramref name="rule"/> or the endpoint's privacy refuses this client, if at all. Allocates nothing.</summary>
    public AccessRefusal FindRefusal(ReadOnlySpan<char> endpointId, AccessRule rule, bool isPrivate)
    {
        if (IsAccount && !Token!.Endpoints.Name(endpointId))
            return AccessRefusal.Unlisted;
        if (isPrivate && !IsAtOwnPort && Token?.Endpoints.Name(endpointId) != true)
            return AccessRefusal.Private;
        if (rule.NeedsToken && !IsExemptBy(rule) && Token?.Endpoints.Permit(endpointId) != true)
            return AccessRefusal.Token;
        var isListed = rule.Networks is null || Origin.Passes(rule, static (allowlist, address) => allowlist.Admits(address));
        return isListed ? AccessRefusal.None : AccessRefusal.Address;
    }

    /// <summary>True if <paramref name="rule"/> lets this client pass without a token.</summary>
    public bool IsExemptBy(AccessRule rule) => IsPreflight && rule.PassesPreflights;

    /// <summary>True if an endpoint with <paramref name="policy"/> admits this client.</summary>
    public bool MayReach(string endpointId, EndpointPolicy policy) =>
        !policy.IsClosed && FindRefusal(endpointId, policy.Access, policy.IsHidden) == AccessRefusal.None;
}

using Pico.Model.Customers;
using Pico.Options.Endpoints;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams.Access;

/// <summary>
/// What this node's own records and PicoEndpoints say of one endpoint's open streams. Agents' settings and the gossip are no part of it:
/// one replica with a wrong setting must not cut everybody. It is pure.
/// </summary>
/// <param name="Rule">Who may be a client.</param>
/// <param name="Entry">The endpoint's entry in a customer's record; null if there is none.</param>
/// <param name="IsClosed">Its customer is suspended, or its entry has a mistake.</param>
internal sealed record StreamTerms(AccessRule Rule, CustomerEndpoint? Entry, bool IsClosed)
{
    /// <summary>Why the endpoint leads nowhere; null unless it <see cref="IsClosed"/>. Only a suspension closes an entry that was read whole.</summary>
    public Withdrawal? Closure => !IsClosed ? null : Entry is null ? Withdrawal.WrongEntry : Withdrawal.Suspended;

    /// <summary>Why no stream may pass <paramref name="upstream"/>, whoever its client is; null if one may.</summary>
    public Withdrawal? FindWithdrawal(Upstream upstream)
    {
        if (IsClosed)
            return Closure;
        // Only the tunnel's node knows that a customer's secret has registered it, and so that the entry was there.
        var isPermitted = Entry is not null && (Entry.Protocol is null || Entry.IsTcp == (upstream.Protocol == EndpointProtocol.Tcp));
        return upstream.IsOfCustomer && !isPermitted ? Withdrawal.NoEntry : null;
    }

    /// <summary>True if only the endpoint's own ports, and tokens that name it in full, may lead to <paramref name="upstream"/>.</summary>
    public bool IsPrivate(Upstream upstream) => upstream.IsOfCustomer && Entry is not { IsPublic: true };
}

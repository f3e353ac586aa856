using Pico.Server.Auth;
using Pico.Server.Errors;

namespace Pico.Server.Upstreams.Access;

/// <summary>
/// Ends a TCP connection, a request or a relayed stream when its permission is withdrawn. <see cref="OpenStreams"/> makes it, and its user
/// disposes of it. One watch serves all requests of an HTTP/1.1 connection, and allocates nothing while they ask for one endpoint.
/// </summary>
internal sealed class StreamWatch(OpenStreams streams, Action<EndCause> end) : IDisposable
{
    // Also held while the user is ended, so that its next request is not ended instead.
    private readonly Lock _lock = new();
    private WatchedEndpoint? _endpoint; // under _lock
    private Upstream? _upstream; // under _lock; null while nothing passes
    private bool _isActive; // under _lock; false between two requests
    private bool _isOver; // under _lock
    private EndCause _cause; // under _lock
    private DateTimeOffset? _cutOffAt; // under _lock
    private CancellationTokenSource? _cutOffWait; // under _lock; there while _cutOffAt is

    /// <summary>The client; null for a relayed stream, whose client only the other node knows. Set it before the watch follows anything.</summary>
    public AdmittedClient? Client { get; set; }

    /// <summary>For a later leg of a session: the token that it began with. Its revocation and its cut-off hold as well.</summary>
    public VerifiedToken? FirstToken { get; init; }

    /// <summary>The node for which the stream is relayed; null if the client is this node's.</summary>
    public string? RelayedFor { get; init; }

    /// <summary>Where the stream leads at this moment; null while nothing passes.</summary>
    public Upstream? Upstream => Volatile.Read(ref _upstream);

    /// <summary>The endpoint that it has followed last; empty if there is none.</summary>
    public string EndpointId => Volatile.Read(ref _endpoint)?.Id ?? "";

    /// <summary>Watches what passes <paramref name="upstream"/> from now on. False if the permission has ended since admission: nothing may be sent.</summary>
    public bool Follow(Upstream upstream) => Follow(upstream.EndpointId, upstream);

    /// <summary>The same for a connection whose requests each choose their own upstream, so that <paramref name="upstream"/> is null.</summary>
    public bool Follow(string endpointId, Upstream? upstream = null)
    {
        lock (_lock)
        {
            if (_isOver)
                return false;
            if (_endpoint?.Id != endpointId)
            {
                streams.Leave(_endpoint, this);
                _endpoint = streams.Join(endpointId, this);
            }

            (_isActive, _upstream) = (true, upstream);
            if (FindWithdrawal() is not null)
            {
                streams.Renew(_endpoint); // a wider rule admits clients a moment before its review
                if (EndFor(FindWithdrawal()) is not null)
                    return false;
            }

            if (upstream is not null && Client is { } client && EndFor(streams.FindLateWithdrawal(client, upstream)) is not null)
                return false;
            var (present, first) = (Client?.Token?.CutOffAt, FirstToken?.CutOffAt);
            WaitForCutOff(present is null || first < present ? first : present);
            return !_isOver;
        }
    }

    /// <summary>The request is over, and the connection waits for the next.</summary>
    public void Rest()
    {
        lock (_lock)
            (_isActive, _upstream) = (false, null);
    }

    /// <summary>Ends the user, once, if this node's lists, or the clients of its tunnel's node, refuse it now. Gives the reason if it did.</summary>
    public Withdrawal? Review()
    {
        lock (_lock)
            return _isActive ? EndFor(FindWithdrawal()) : null;
    }

    /// <summary>The same for the <paramref name="rule"/> of another node, if the stream passes that node.</summary>
    public Withdrawal? Review(string nodeId, RelayedRule rule)
    {
        lock (_lock)
        {
            var isConcerned = _upstream?.NodeId == nodeId && _upstream.EndpointId == rule.EndpointId;
            return isConcerned ? EndFor(Withdrawal.Of(Client is { } client ? rule.FindRefusal(client) : null)) : null;
        }
    }

    /// <summary>Ends the user, once, without a judgement. Gives <paramref name="withdrawal"/> if it did.</summary>
    public Withdrawal? End(Withdrawal withdrawal)
    {
        lock (_lock)
            return _isActive ? EndFor(withdrawal) : null;
    }

    /// <summary>
    /// Why the permission of a stream that has just broken is gone; <see cref="EndCause.None"/> if it is not.
    /// It looks once more, because the same change can close the stream's tunnel or port before the review comes.
    /// </summary>
    public EndCause FindCause()
    {
        lock (_lock)
        {
            if (!_isActive)
                return _cause;
            streams.Renew(_endpoint!);
            return FindWithdrawal()?.Cause ?? EndCause.None;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            streams.Leave(_endpoint, this);
            (_isOver, _isActive, _endpoint, _upstream) = (true, false, null, null);
            WaitForCutOff(null);
        }
    }

    // The requests of one connection can bring different tokens.
    private void WaitForCutOff(DateTimeOffset? date)
    {
        if (date == _cutOffAt)
            return;
        _cutOffWait?.Cancel();
        _cutOffWait?.Dispose();
        (_cutOffAt, _cutOffWait) = (date, null);
        if (date is null)
            return;
        _cutOffWait = new();
        _ = streams.ReviewAtAsync(this, date.Value, _cutOffWait.Token);
    }

    private Withdrawal? FindWithdrawal()
    {
        if (Client?.Token is { } token && streams.FindWithdrawal(token) is { } withdrawal)
            return withdrawal;
        if (FirstToken is not null && streams.FindWithdrawal(FirstToken) is { } ofFirst)
            return ofFirst;
        if (Client is { IsAccount: true } && _upstream is { LeadsToCustomer: false })
            return Withdrawal.OtherAgent;
        var terms = _endpoint!.Terms;
        var (ofTerms, isPrivate) = _upstream is { } upstream ? (terms.FindWithdrawal(upstream), terms.IsPrivate(upstream)) : (terms.Closure, false);
        var isUnlistedThere = Client?.Account is { } account && _upstream?.NodeLists(account) == false;
        return ofTerms ?? Withdrawal.Of(isUnlistedThere ? AccessRefusal.Unlisted : Client?.FindRefusal(_endpoint.Id, terms.Rule, isPrivate));
    }

    private Withdrawal? EndFor(Withdrawal? withdrawal)
    {
        if (withdrawal is null)
            return null;
        (_isOver, _isActive, _upstream, _cause) = (true, false, null, withdrawal.Cause);
        end(withdrawal.Cause);
        return withdrawal;
    }
}

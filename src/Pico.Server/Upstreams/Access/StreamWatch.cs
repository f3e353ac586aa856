using Pico.Core.Tasks;
using Pico.Server.Auth;
using Pico.Server.Errors;

namespace Pico.Server.Upstreams.Access;

/// <summary>
/// Ends a TCP connection, a request or a relayed stream when its permission is withdrawn. <see cref="OpenStreams"/> makes it, and its user
/// disposes of it. One watch serves all requests of an HTTP/1.1 connection, and allocates nothing while they ask for one endpoint.
/// </summary>
internal sealed class StreamWatch(OpenStreams streams, Action<EndCause> end) : IDisposable
{
    // Also held during the end callback, so that the callback cannot end the connection's next request instead.
    private readonly Lock _lock = new();
    private WatchedEndpoint? _endpoint; // under _lock
    private Upstream? _upstream; // under _lock; null while no upstream is in use
    private bool _isActive; // under _lock; false between two requests
    private bool _isOver; // under _lock
    private EndCause _cause; // under _lock
    private DateTimeOffset? _cutOffAt; // under _lock
    private CancellationTokenSource? _cutOffWait; // under _lock; non-null while _cutOffAt is set

    /// <summary>The client; null for a relayed stream, whose client only the relaying node knows. Set it before calling <c>Follow</c>.</summary>
    public AdmittedClient? Client { get; set; }

    /// <summary>The session's first token, if this is a later leg. Its revocation, or its expiry with <c>pico.cutOff</c>, also ends this stream.</summary>
    public VerifiedToken? FirstToken { get; init; }

    /// <summary>The node for which the stream is relayed; null if the client is this node's.</summary>
    public string? RelayedFor { get; init; }

    /// <summary>The stream's current upstream; null while none is in use.</summary>
    public Upstream? Upstream => Volatile.Read(ref _upstream);

    /// <summary>The most recently watched endpoint; empty if there is none.</summary>
    public string EndpointId => Volatile.Read(ref _endpoint)?.Id ?? "";

    /// <summary>
    /// Starts watching a stream to <paramref name="upstream"/>. Returns false if permission was withdrawn since admission, and nothing may be sent.
    /// </summary>
    public bool Follow(Upstream upstream) => Follow(upstream.EndpointId, upstream);

    /// <summary>Starts watching, or returns false if access was withdrawn. <paramref name="upstream"/> is null if each request chooses its own.</summary>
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
            if (EndIfWithdrawn() is not null)
                return false;
            if (upstream is not null && Client is { } client && EndFor(streams.FindLateWithdrawal(client, upstream)) is not null)
                return false;
            var (present, first) = (Client?.Token?.CutOffAt, FirstToken?.CutOffAt);
            WaitForCutOff(present is null || first < present ? first : present);
            return !_isOver;
        }
    }

    /// <summary>Pauses the watch until the connection's next request.</summary>
    public void Rest()
    {
        lock (_lock)
            (_isActive, _upstream) = (false, null);
    }

    /// <summary>Ends the stream, once, if this node's rules or the <c>clients</c> list of the tunnel's node now refuse it. Returns the reason if so.</summary>
    public Withdrawal? Review()
    {
        lock (_lock)
            return _isActive ? EndIfWithdrawn() : null;
    }

    /// <summary>Ends the stream if it passes through node <paramref name="nodeId"/>, whose <paramref name="rule"/> refuses the client.</summary>
    public Withdrawal? Review(string nodeId, RelayedRule rule)
    {
        lock (_lock)
        {
            var isConcerned = _upstream?.NodeId == nodeId && _upstream.EndpointId == rule.EndpointId;
            return isConcerned ? EndFor(Withdrawal.Of(Client is { } client ? rule.FindRefusal(client.WithoutUnread()) : null)) : null;
        }
    }

    /// <summary>Ends an active stream without any check. Returns <paramref name="withdrawal"/> if it did.</summary>
    public Withdrawal? End(Withdrawal withdrawal)
    {
        lock (_lock)
            return _isActive ? EndFor(withdrawal) : null;
    }

    /// <summary>
    /// Returns why a stream that has just broken lost its permission; <see cref="EndCause.None"/> if it did not.
    /// The access conditions are reread, because a changed record can close the stream's tunnel or port before open streams are rechecked.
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

    // Schedules a recheck at the token's expiry. It replaces the previous one, because each request of a connection can bring a different token.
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
        var reviewing = streams.ReviewAtAsync(this, date.Value, _cutOffWait.Token);
        BackgroundTask.Own(reviewing, "watching when a client's access ends", end, static end => end(EndCause.AccessWithdrawn));
    }

    private Withdrawal? EndIfWithdrawn()
    {
        if (FindWithdrawal() is null)
            return null;
        // Newer conditions than the cached ones may have admitted the client, or bound the upstream to its item.
        streams.Renew(_endpoint!);
        return EndFor(FindWithdrawal());
    }

    private Withdrawal? FindWithdrawal()
    {
        if (Client?.Token is { } token && streams.FindWithdrawal(token) is { } withdrawal)
            return withdrawal;
        if (FirstToken is not null && streams.FindWithdrawal(FirstToken) is { } ofFirst)
            return ofFirst;
        return _endpoint!.Terms.FindWithdrawal(_endpoint.Id, Client, _upstream);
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

using Pico.Core.Endpoints;
using Pico.Server.Errors;
using Pico.Tunnel;

namespace Pico.Server.Proxy.General;

/// <summary>
/// The one cancellation of an exchange, which knows why it fired. What may stand still, and for how long:
/// <code>
///   body being sent        IdleTimeout, begun anew by every piece (its client is to blame if it is waited for)
///   body sent, no answer   ResponseHeadTimeout
///   response being read    IdleTimeout, begun anew by every piece in either direction
///   response over          the same, for what is left of the body; 30 s in all, and 5 s for the service to take a piece
///   upgraded               StreamIdleTimeout, the same; at most 30 s once the stream has broken
/// </code>
/// </summary>
internal sealed class ExchangeClock : IDisposable
{
    /// <summary>How long the rest of a request may take once its response has ended; the lean path allows the same.</summary>
    private static readonly TimeSpan MostAfterAnswer = TimeSpan.FromSeconds(30);

    /// <summary>How long the service may take for a piece of it; the lean path allows the same.</summary>
    private static readonly TimeSpan MostForAPiece = TimeSpan.FromSeconds(5);

    private readonly ProxyOptions _options;
    private readonly TimeProvider _time;
    private readonly CancellationToken _client;
    private readonly CancellationTokenSource _source;
    private readonly CancellationTokenRegistration _registration;
    private readonly Lock _changing = new();
    private TimeSpan _timeout; // under _changing
    private bool _answered;    // under _changing
    private ProxyError? _reason; // under _changing; the first one counts

    public ExchangeClock(ProxyOptions options, TimeProvider time, CancellationToken client)
    {
        _options = options;
        _time = time;
        _client = client;
        _source = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        _source.Token.UnsafeRegister(static state => ((ExchangeClock)state!).OnFired(), this);
        _registration = client.UnsafeRegister(static state => ((CancellationTokenSource)state!).Cancel(), _source);
    }

    /// <summary>Cancelled when the client is gone, when something stood still for too long, or by <see cref="Stop"/>.</summary>
    public CancellationToken Token => _source.Token;

    /// <summary>The clock that it follows.</summary>
    public TimeProvider Time => _time;

    /// <summary>The endpoint's own time-outs, which come before the options.</summary>
    public EndpointPolicy Policy { get; init; } = EndpointPolicy.None;

    /// <summary>Called by <see cref="RequestSent"/>.</summary>
    public Action? OnRequestSent { get; init; }

    /// <summary>True while the sender waits for the client's next piece: then a time-out is the client's.</summary>
    public bool WaitsForClient
    {
        get;
        set
        {
            // The cancellation itself ends the wait, maybe before OnFired has looked at whose fault it was.
            if (!_source.IsCancellationRequested)
                field = value;
        }
    }

    /// <summary>True while the client is to take a piece of the response: one that does not is as good as gone.</summary>
    public bool WaitsForReader
    {
        get;
        set
        {
            if (!_source.IsCancellationRequested) // as above
                field = value;
        }
    }

    /// <summary>Why the token fired; <see cref="ProxyError.None"/> if it did not, or by <see cref="Stop"/>.</summary>
    public ProxyError Reason
    {
        get
        {
            // Whoever waited with the token may be told before OnFired is: the last registered is called first.
            if (_source.IsCancellationRequested)
                OnFired();
            lock (_changing)
                return _reason ?? ProxyError.None;
        }
    }

    /// <summary>The timestamp (<see cref="TimeProvider.GetTimestamp"/>) at which the response's head had come; 0 before.</summary>
    public long AnsweredAt { get; private set; }

    /// <summary>The body is about to be sent.</summary>
    public void BodyBegins() => Expect(Policy.IdleTimeout ?? _options.IdleTimeout, unlessAnswered: true);

    /// <summary>The request was sent whole.</summary>
    public void RequestSent()
    {
        Expect(Policy.ResponseTimeout ?? _options.ResponseHeadTimeout, unlessAnswered: true);
        OnRequestSent?.Invoke();
    }

    /// <summary>The response's head has come.</summary>
    public void Answered()
    {
        AnsweredAt = _time.GetTimestamp();
        Expect(Policy.IdleTimeout ?? _options.IdleTimeout, unlessAnswered: false);
    }

    /// <summary>The exchange became a stream of bytes.</summary>
    public void Upgraded() => Expect(Policy.IdleTimeout ?? _options.StreamIdleTimeout, unlessAnswered: false);

    /// <summary>The upgraded stream has broken. The client gets what came before, unless it stands still.</summary>
    public void StreamBroke()
    {
        lock (_changing)
        {
            if (_timeout <= TimeSpan.Zero || _timeout > MostAfterAnswer)
                Expect(MostAfterAnswer, unlessAnswered: false);
        }
    }

    /// <summary>Something moved.</summary>
    public void Touch()
    {
        lock (_changing)
        {
            if (_timeout > TimeSpan.Zero)
                _source.CancelAfter(_timeout);
        }
    }

    /// <summary>Waits for <paramref name="sending"/>, the rest of a request that was answered already. Never fails, nor says whether it has ended.</summary>
    public async Task LingerAsync(Task sending) =>
        await sending.WaitAsync(MostAfterAnswer, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Waits until the service takes no more of what <paramref name="sending"/> writes to <paramref name="stream"/>; false if that has ended before. Never fails.</summary>
    public async Task<bool> StandsStillAsync(Task sending, TunnelStream stream)
    {
        while (!sending.IsCompleted)
        {
            var (waitsForService, written) = (!WaitsForClient, stream.Written);
            await sending.WaitAsync(MostForAPiece, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!sending.IsCompleted && waitsForService && !WaitsForClient && stream.Written == written)
                return true;
        }

        return false;
    }

    /// <summary>The exchange is over: ends what still waits for the token.</summary>
    public void Stop() => Fail(ProxyError.None);

    /// <summary>The exchange cannot go on because of <paramref name="reason"/>.</summary>
    public void Fail(ProxyError reason)
    {
        if (_source.IsCancellationRequested) // what fails after that fails because of it
            OnFired();
        lock (_changing)
            _reason ??= reason;
        _source.Cancel();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _registration.Dispose();
        _source.Dispose();
    }

    private void OnFired()
    {
        lock (_changing)
        {
            _reason ??= _client.IsCancellationRequested || WaitsForReader ? ProxyError.ClientGone
                : WaitsForClient ? ProxyError.RequestTimeout
                : ProxyError.UpstreamTimeout;
        }
    }

    private void Expect(TimeSpan timeout, bool unlessAnswered)
    {
        lock (_changing)
        {
            if (unlessAnswered && _answered)
                return;
            _answered = !unlessAnswered;
            _timeout = timeout;
            _source.CancelAfter(timeout > TimeSpan.Zero ? timeout : Timeout.InfiniteTimeSpan);
        }
    }
}

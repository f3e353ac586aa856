using System.IO.Pipelines;
using System.Net;
using System.Runtime.InteropServices;
using Pico.Server.Errors;
using Pico.Server.Observing;
using Pico.Server.Observing.Tracing;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Rewriting;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Opening;
using Pico.Server.Upstreams.Pooling;
using Pico.Tunnel;

namespace Pico.Server.Proxy;

/// <summary>A request for an HTTP/1.1 service, as each of its tries sends it.</summary>
/// <param name="Kind">What <see cref="ExchangeRules"/> needs to know of it.</param>
/// <param name="Destination">Its endpoint and client.</param>
/// <param name="Head">Its head, as the service gets it.</param>
/// <param name="ParentAt">Where the value of <c>traceparent</c> stands in the head; 0 if it has none.</param>
internal readonly record struct OutgoingRequest(RequestKind Kind, Destination Destination, ReadOnlyMemory<byte> Head, int ParentAt)
{
    /// <summary>The client's address, if the request gets a stream of its own.</summary>
    public IPEndPoint? Caller { get; init; }

    /// <summary>Its sticky session, if the endpoint has them.</summary>
    public ClientSession? Session { get; init; }

    /// <summary>True if other requests can run on its connection at the same time, as with HTTP/2.</summary>
    public bool IsMultiplexed { get; init; }

    /// <summary>At the client proxy: the login and destination that its stream may serve again.</summary>
    public string? StreamKey { get; init; }

    /// <summary>For a plain request to a TCP endpoint: the client, in whose name the stream is opened.</summary>
    public StreamClient? RawClient { get; init; }
}

/// <summary>
/// The retry loop of both paths to an HTTP/1.1 service. While <see cref="IsDue"/>, a path calls <see cref="ConnectAsync"/>, <see cref="Use"/> and
/// <see cref="SendAsync"/>, relays the response in its own way, and calls <see cref="Release"/> and <see cref="End"/>.
/// The path does the awaiting, because an asynchronous method here would allocate for each request. One instance can serve one request after another.
/// </summary>
/// <param name="connector">Finds the streams.</param>
/// <param name="own">The streams that are bound to the client's connection.</param>
/// <param name="fin">Acts on the client's FIN; null for HTTP/2.</param>
/// <param name="watch">Traces the tries, if that is wanted.</param>
/// <param name="metrics">Counts the repetitions.</param>
internal sealed class RequestTries(UpstreamConnector connector, ClientStreams own, ClientFin? fin, RequestWatch? watch, ServerMetrics metrics)
{
    private OutgoingRequest _request;
    private ConnectResult _connected;
    private long _writtenBefore;
    private bool _isOwn;
    private bool _isRepetition;

    /// <summary>True if the request has yet to be sent, or to be sent again.</summary>
    public bool IsDue { get; private set; }

    /// <summary>What a repetition sends again of the body.</summary>
    public SentBody Sent { get; } = new();

    /// <summary>The stream of the running try; null between tries.</summary>
    public TunnelStream? Stream => _connected.Stream;

    /// <summary>The upstream of the running try; null between tries.</summary>
    public Upstream? Upstream => _connected.Upstream;

    /// <summary>True if the stream has served a request before, so that its service may be closing it just now.</summary>
    public bool IsReused => _connected.IsReused;

    /// <inheritdoc cref="RequestKind.ExpectsContinue"/>
    public bool ExpectsContinue => _request.Kind.ExpectsContinue;

    /// <summary>Makes the first try of <paramref name="request"/> due.</summary>
    public void Begin(in OutgoingRequest request) => (_request, _isRepetition, IsDue) = (request, false, true);

    /// <summary>Begins a try. It takes the stream that is bound to this client, if there is one, and otherwise asks the connector.</summary>
    public ValueTask<ConnectResult> ConnectAsync(CancellationToken cancellationToken)
    {
        IsDue = false;
        var (kind, endpoint) = (_request.Kind, _request.Destination.Endpoint);
        var trace = watch?.BeginUpstream(endpoint.EndpointId) ?? default;
        if (_request.ParentAt > 0) // between two tries, nobody else has the head's bytes
            watch!.WriteParent(MemoryMarshal.AsMemory(_request.Head).Span.Slice(_request.ParentAt, TraceParent.Length));

        var reuse = ExchangeRules.ReuseFor(kind, _isRepetition);
        _isOwn = TryRentOwn(reuse, out var rented);
        if (_isOwn)
            return new(rented);
        if (_request.RawClient is { } client)
            return connector.ConnectRawAsync(_request.Destination, client, trace, cancellationToken, cancellationToken);
        var early = ExchangeRules.MayGoWithOpen(kind, _request.Head.Span, _isRepetition) ? _request.Head : default;
        return connector.ConnectAsync(_request.Destination with { EarlyRequest = early }, reuse, _request.Caller, trace, cancellationToken);
    }

    /// <summary>Takes the stream that <see cref="ConnectAsync"/> has found.</summary>
    public void Use(in ConnectResult connected)
    {
        _connected = connected;
        _writtenBefore = connected.IsReused ? connected.Stream!.Written : 0;
        _request.Session?.Chosen = connected.Upstream!.AgentKey;
        watch?.Connected(connected.Upstream!, connected.IsReused);
    }

    /// <summary>Before <see cref="SendAsync"/>, drops <c>Expect</c> if the body has begun to arrive at <paramref name="input"/>.</summary>
    public async ValueTask<bool> TryDropExpectationAsync(PipeReader input)
    {
        // In a repetition, the body's reader may already have the input.
        if (_isRepetition || !await LateBody.HasBegunAsync(input))
            return false;
        var head = _request.Head;
        var length = LateBody.RemoveExpect(MemoryMarshal.AsMemory(head).Span);
        var parentAt = _request.ParentAt > 0 ? _request.ParentAt - (head.Length - length) : 0; // traceparent is the last field
        _request = _request with { Kind = _request.Kind with { ExpectsContinue = false }, Head = head[..length], ParentAt = parentAt };
        return true;
    }

    /// <summary>Sends the head, unless OPEN has carried it, and the part of the body that an earlier try has sent.</summary>
    public ValueTask SendAsync(CancellationToken cancellationToken)
    {
        if (_isRepetition && !Sent.Written.IsEmpty)
            return SendAgainAsync(cancellationToken);
        return _connected.HasSentRequest ? ValueTask.CompletedTask : Stream!.WriteAsync(_request.Head, cancellationToken);
    }

    /// <summary>The facts of the request and its stream, after a try that ended with <paramref name="fault"/>. The path adds those of the response.</summary>
    public ExchangeFacts FactsOf(ProxyError fault) => new(_request.Kind, fault)
    {
        IsReused = _connected.IsReused,
        IsOwn = _isOwn || _request.RawClient is not null,
        IsPlainToTcp = _request.RawClient is not null,
        IsInHandshake = _connected.IsInHandshake,
        IsUndelivered = fault == ProxyError.UpstreamUnreachable && Stream!.HasDeliveredNothingSince(_writtenBefore),
        IsPathLost = fault == ProxyError.UpstreamUnreachable && ExchangeRules.HasLostPath(Stream!),
    };

    /// <summary>Returns the stream to the pool or to its client, or closes it.</summary>
    public void Release(StreamFate fate, AuthenticationOffer offer, TimeSpan idleLifetime)
    {
        var connected = _connected;
        _connected = default;
        own.Release(connected.Upstream!, connected.Stream!, fate, offer, idleLifetime, _request.StreamKey);
    }

    /// <summary>Ends a try that had a stream. With <paramref name="repeats"/>, another one is due.</summary>
    public void End(ProxyError error, bool repeats)
    {
        watch?.EndUpstream(error);
        if (!repeats)
            return;
        (_isRepetition, IsDue) = (true, true);
        fin?.BeginRepetition();
        metrics.Retried();
    }

    /// <summary>Lets go of the request's buffers.</summary>
    public void Finish()
    {
        _request = default;
        Sent.End();
    }

    private bool TryRentOwn(StreamReuse reuse, out ConnectResult rented)
    {
        rented = default;
        if (_isRepetition || !own.IsUsed)
            return false;
        var onlyRecent = _request.StreamKey is not null && reuse == StreamReuse.Recent;
        return own.TryRent(_request.Destination.Endpoint, _request.Kind.Authenticates, !_request.IsMultiplexed, out rented, _request.StreamKey, onlyRecent);
    }

    // A repetition never goes with OPEN.
    private async ValueTask SendAgainAsync(CancellationToken cancellationToken)
    {
        await Stream!.WriteAsync(_request.Head, cancellationToken);
        await Stream.WriteAsync(Sent.Written, cancellationToken);
    }
}

using System.Buffers;
using System.IO.Pipelines;
using Pico.Server.Limits.Memory;
using Pico.Server.Observing;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Rewriting;
using Pico.Server.Proxy.Wire;
using Pico.Server.Upstreams.Pooling;
using Pico.Tunnel;

namespace Pico.Server.Proxy.Http1;

/// <summary>What is to be done after a piece of a response.</summary>
internal enum RelayStep : byte
{
    /// <summary>Nothing was written; more must come.</summary>
    More,

    /// <summary>Something was written and should be flushed; more must come.</summary>
    Flush,

    /// <summary>The response is written to its end; flush.</summary>
    Done,

    /// <summary>A 101 was written; flush, and from now on bytes pass both ways.</summary>
    Switched,

    /// <summary>The service closed before the response's end.</summary>
    CutShort,

    /// <summary>The response is not valid HTTP.</summary>
    Malformed,
}

/// <summary>
/// Passes one response from a service's bytes to a client's, piece by piece. No waiting in it: the connection reads, feeds and flushes.
/// Made once per connection.
/// </summary>
internal sealed class ResponseRelay(PipeWriter output, HeaderList fields, int maxHeadSize, RequestWatch watch)
{
    private RequestTraits _request;
    private HeadScanner _scanner;
    private ResponseHead _head;
    private BodyScanner _body;
    private bool _inBody;
    private bool _toChunkless;
    private bool _needsFullPiece; // trailers pass only whole

    /// <summary>The status of the final response; 0 until it was written.</summary>
    public int Status { get; private set; }

    /// <summary>True once the service has sent a byte.</summary>
    public bool HasStarted { get; private set; }

    /// <summary>True once the final response's head was written.</summary>
    public bool IsFinal => Status != 0;

    /// <summary>The client takes the end of its connection for the end of the response.</summary>
    public bool EndsWithConnection => IsFinal && _inBody && (_body.Kind == BodyKind.UntilClose || _toChunkless);

    /// <summary>How much of the final response's body was passed on, in bytes.</summary>
    public long BodyLength => IsFinal && _inBody ? _body.TakenLength : 0;

    /// <summary>True if a 100 (Continue) was passed on.</summary>
    public bool SaidContinue { get; private set; }

    /// <summary>After the end: the service's connection can carry another request.</summary>
    public bool ServiceKeepsAlive { get; private set; }

    /// <summary>After the end: the client's connection can carry another request.</summary>
    public bool ClientKeepsAlive { get; private set; }

    /// <summary>Where the response was malformed, for the log; null unless it was.</summary>
    public string? Fault { get; private set; }

    /// <summary>True if it counts as malformed because its head is larger than allowed.</summary>
    public bool IsHeadTooLarge { get; private set; }

    /// <summary>Begins with the response to a request.</summary>
    public void Begin(RequestTraits request)
    {
        Clear();
        _request = request;
        _scanner = new HeadScanner(MessageKind.Response);
        _inBody = false;
    }

    /// <summary>What the final response offers to a client that is to authenticate its connection.</summary>
    public AuthenticationOffer Offer { get; private set; }

    /// <summary>For how long the service keeps its connection for another request.</summary>
    public TimeSpan IdleLifetime { get; private set; }

    /// <summary>Forgets the last response.</summary>
    public void Clear()
    {
        Status = 0;
        Fault = null;
        Offer = AuthenticationOffer.None;
        HasStarted = IsHeadTooLarge = SaidContinue = ClientKeepsAlive = ServiceKeepsAlive = false;
    }

    /// <summary>
    /// Passes on what can be of <paramref name="buffer"/>, the unread bytes of the service, and says how many <paramref name="used"/>; if
    /// <paramref name="wantsMore"/>, the rest is of no use until more came. <paramref name="closes"/>: why the client's connection may have to be
    /// closed after this response.
    /// </summary>
    public RelayStep Feed(ReadOnlySequence<byte> buffer, bool isCompleted, CloseReasons closes, out long used, out bool wantsMore)
    {
        used = 0;
        wantsMore = true;
        HasStarted |= !buffer.IsEmpty;
        var wrote = false;
        while (!_inBody)
        {
            var rest = buffer.Slice(used);
            var status = _scanner.Scan(rest, maxHeadSize, out var length);
            if (status != HeadStatus.Complete && !ResponseHead.MayBegin(rest))
                return Refuse(ResponseFault.AtStart(rest));
            if (status == HeadStatus.Incomplete)
                return isCompleted ? RelayStep.CutShort : wrote ? RelayStep.Flush : RelayStep.More;
            IsHeadTooLarge = status != HeadStatus.Complete;
            if (IsHeadTooLarge)
                return Refuse(ResponseFault.InLargeHead(maxHeadSize));
            if (!TryTakeHead(rest, length, closes))
                return RelayStep.Malformed;

            used += length;
            wrote = true;
            if (_head.Status == 101)
                return RelayStep.Switched;
        }

        return FeedBody(buffer.Slice(used), isCompleted, ref used, out wantsMore) is var step && step == RelayStep.More && wrote ? RelayStep.Flush : step;
    }

    private RelayStep Refuse(string fault)
    {
        Fault = fault;
        return RelayStep.Malformed;
    }

    private bool TryTakeHead(in ReadOnlySequence<byte> bytes, int length, CloseReasons closes)
    {
        if (bytes.FirstSpan.Length >= length)
            return TryTakeHead(bytes.FirstSpan[..length], bytes, closes);

        var copy = ArrayPool<byte>.Shared.Rent(length);
        try
        {
            bytes.Slice(0, length).CopyTo(copy);
            return TryTakeHead(copy.AsSpan(0, length), bytes, closes);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(copy);
        }
    }

    private bool TryTakeHead(ReadOnlySpan<byte> head, in ReadOnlySequence<byte> bytes, CloseReasons closes)
    {
        var length = head.Length;
        if (ResponseHead.Parse(ref head, fields, _request.IsHead, out _head) != HeadStatus.Complete)
        {
            Fault = ResponseFault.InHead(head, fields);
            return false;
        }

        if (_head.IsInterim)
        {
            _scanner = new HeadScanner(MessageKind.Response);
            if (_request.IsHttp10)
                return true; // RFC 9110 15.2: HTTP/1.0 knows no interim responses
            SaidContinue |= _head.Status == 100;
            ResponseHeadWriter.Write(output, _head, head, fields.Fields, chunked: false, ConnectionOptions.None);
            return true;
        }

        if (_head.Status == 101)
        {
            if (!_request.IsUpgrade)
            {
                Fault = "in a response that switches protocols unexpectedly";
                return false;
            }

            ResponseHeadWriter.Write(output, _head, head, fields.Fields, chunked: false, ConnectionOptions.Upgrade, _request.Rewrite);
            ServiceKeepsAlive = ClientKeepsAlive = false;
        }
        else if (_head.Framing.Kind == BodyKind.Chunked && ChunkedScanner.FaultAtStart(bytes.Slice(length)) is { } fault)
        {
            Fault = fault; // nothing was written yet, so the client gets 502
            return false;
        }
        else
        {
            BeginBody(head, closes);
        }

        Status = _head.Status;
        IdleLifetime = IdleTimeout.In(head, fields.Fields);
        if (watch.HasBegun)
            RequestObservation.Answered(watch, _head, head, fields.Fields);
        return true;
    }

    private void BeginBody(ReadOnlySpan<byte> head, CloseReasons closes)
    {
        Offer = ConnectionAuthentication.OfferIn(_head.Status, head, fields.Fields);
        _inBody = true;
        _body = new BodyScanner(_head.Framing, MessageKind.Response);
        var kind = _head.Framing.Kind;
        _toChunkless = _request.IsHttp10 && kind == BodyKind.Chunked;
        ServiceKeepsAlive = _head.KeepsAlive;
        ClientKeepsAlive = _request.KeepsAlive && !closes.IsAsked && !(closes.MayWaitFor100 && LeavesBodyOpen) && kind != BodyKind.UntilClose && !_toChunkless;
        var connection = !ClientKeepsAlive ? ConnectionOptions.Close : _request.IsHttp10 ? ConnectionOptions.KeepAlive : ConnectionOptions.None;
        if (_head.Status == 426 && !_request.IsHttp10)
            connection |= ConnectionOptions.Upgrade;
        var chunked = !_request.IsHttp10 && _head.Status != 204;
        ResponseHeadWriter.Write(output, _head, head, fields.Fields, chunked, connection, _request.Rewrite, _request.Vary, _request.IsPrivate);
    }

    /// <summary>
    /// If the service answers without 100 (Continue), the client may or may not send its body, so the connection must close. The exception is a
    /// multi-step login: that client stays on this connection and sends the body.
    /// </summary>
    private bool LeavesBodyOpen => !SaidContinue && !(Offer == AuthenticationOffer.Step && ServiceKeepsAlive);

    private RelayStep FeedBody(ReadOnlySequence<byte> buffer, bool isCompleted, ref long used, out bool wantsMore)
    {
        var most = _needsFullPiece ? TunnelStream.FullPiece : TransportMemory.LimitPiece(TunnelStream.FullPiece);
        var piece = buffer.Length > most ? buffer.Slice(0, most) : buffer;
        long taken = 0;
        var good = true;
        if (_toChunkless)
        {
            bool data;
            do
            {
                good = _body.TryTakeData(piece.Slice(taken), out var count, out var bytes);
                Write(bytes);
                taken += count;
                data = !bytes.IsEmpty;
            }
            while (good && data);
        }
        else if (!_body.IsComplete)
        {
            good = _body.TryRelay(piece, output, out taken);
        }

        used += taken;
        _needsFullPiece = taken == 0 && piece.Length < buffer.Length;
        wantsMore = !_body.IsComplete && piece.Length == buffer.Length;
        if (!good)
            return Refuse(ResponseFault.InChunks(piece.Slice(taken), _body.IsInTrailers));
        if (_body.IsComplete)
            return RelayStep.Done;
        if (isCompleted && wantsMore)
            return _body.Kind == BodyKind.UntilClose ? RelayStep.Done : RelayStep.CutShort;
        return taken > 0 ? RelayStep.Flush : RelayStep.More;
    }

    private void Write(in ReadOnlySequence<byte> bytes)
    {
        foreach (var segment in bytes)
            output.Write(segment.Span);
    }
}

/// <summary>What of a request decides how its response is passed on.</summary>
internal readonly record struct RequestTraits(
    bool IsHead, bool IsHttp10, bool KeepsAlive, bool IsUpgrade, HeadRewrite? Rewrite = null, PicoVary? Vary = null, bool IsPrivate = false);

/// <summary>Why the client's connection may have to be closed after a response.</summary>
/// <param name="IsAsked">It is to be closed in any case.</param>
/// <param name="MayWaitFor100">The request's body has not come, and the client may be waiting for a 100 (Continue).</param>
internal readonly record struct CloseReasons(bool IsAsked, bool MayWaitFor100);

using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.ObjectPool;
using Pico.Server.Errors;
using Pico.Server.Limits.Memory;
using Pico.Server.Observing;
using Pico.Server.Proxy.Wire;
using Pico.Server.Upstreams.Pooling;
using Pico.Tunnel;

namespace Pico.Server.Proxy.General.Http1Client;

/// <summary>
/// Reads the response of one request from a stream and passes it on. Trusts nothing: what is not valid HTTP/1.1 ends as
/// <see cref="ProxyError.UpstreamProtocolError"/>, what ends early as <see cref="ProxyError.UpstreamUnreachable"/>.
/// </summary>
internal sealed class Http1Exchange(HttpContext context, KestrelRequest request, TunnelStream stream, ExchangeClock clock, RequestWatch? watch, int maxHeadSize)
{
    /// <summary>A list is needed only while a head is parsed, and is the largest object of a small request.</summary>
    private static readonly ObjectPool<HeaderList> Lists = ObjectPool.Create<HeaderList>();

    private readonly PipeReader _input = stream.Input;
    private bool _writesChunks;
    private bool _hasFailedEarly;

    /// <summary>Null unless the request's body waits for the service's answer to <c>Expect</c>.</summary>
    public HeldBody? Held { get; init; }

    /// <summary>False if the service has refused a held body, or has failed before it answered.</summary>
    public bool TakesBody => Held is not { IsRefused: true } && !_hasFailedEarly;

    /// <summary>True once a byte of the response has come.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>True if the response's head is larger than allowed.</summary>
    public bool IsHeadTooLarge { get; private set; }

    /// <summary>The response's head, once it has come.</summary>
    public ResponseHead Response { get; private set; }

    /// <summary>What the response offers to a client that is to authenticate its connection.</summary>
    public AuthenticationOffer Offer { get; private set; }

    /// <summary>For how long the service keeps its connection for another request.</summary>
    public TimeSpan IdleLifetime { get; private set; }

    /// <summary>True if the response was read to its end and the stream may carry another request.</summary>
    public bool KeepsStream { get; private set; }

    /// <summary>True if a part of the request's body was not sent.</summary>
    public bool IsRequestCut { get; set; }

    /// <summary>
    /// Waits while the body is held. The response's head is read meanwhile, so the caller must await the result in place of <see cref="ReadHeadAsync"/>.
    /// Returns null at once if no body is held.
    /// </summary>
    public async ValueTask<Task<ForwardResult>?> HoldBodyAsync()
    {
        if (Held is null)
            return null;
        var answering = ReadAnswerAsync();
        await Held.WaitAsync();
        return answering;

        async Task<ForwardResult> ReadAnswerAsync()
        {
            try
            {
                return await ReadHeadAsync(take: null);
            }
            finally
            {
                _hasFailedEarly = clock.AnsweredAt == 0;
                Held.Release();
            }
        }
    }

    /// <summary>
    /// Reads the head, dropping interim ones, and makes it the client's response, unless <paramref name="take"/> takes it (an accepted upgrade).
    /// </summary>
    public async ValueTask<ForwardResult> ReadHeadAsync(ResponseHeadTaker? take)
    {
        var scanner = new HeadScanner(MessageKind.Response);
        while (true)
        {
            var result = await _input.ReadAsync(clock.Token);
            var buffer = result.Buffer;
            HasBegun |= !buffer.IsEmpty;
            switch (scanner.Scan(buffer, maxHeadSize, out var length))
            {
                case HeadStatus.Complete when Parse(buffer.Slice(0, length), take) is var error:
                    _input.AdvanceTo(buffer.GetPosition(length));
                    if (error.Error != ProxyError.None || !Response.IsInterim)
                        return error;
                    scanner = new HeadScanner(MessageKind.Response);
                    break;
                case not HeadStatus.Complete when !ResponseHead.MayBegin(buffer):
                    return Malformed(ResponseFault.AtStart(buffer));
                case HeadStatus.Incomplete when !result.IsCompleted:
                    _input.AdvanceTo(buffer.Start, buffer.End);
                    break;
                case HeadStatus.Incomplete:
                    return new(ProxyError.UpstreamUnreachable, "The service closed the connection before its response headers were complete.");
                default:
                    IsHeadTooLarge = true;
                    return Malformed(ResponseFault.InLargeHead(maxHeadSize));
            }
        }
    }

    /// <summary>Passes the body on, piece by piece, and the trailers.</summary>
    public async ValueTask<ForwardResult> CopyBodyAsync()
    {
        var framing = Response.Framing;
        if (framing.Kind == BodyKind.None)
        {
            KeepsStream = Response.KeepsAlive;
            return ForwardResult.Done;
        }

        // A head whose body is yet to come is news already.
        if (!HasUnread())
            await FlushAsync();
        return framing.Kind switch
        {
            BodyKind.Chunked => await CopyChunksAsync(),
            BodyKind.Length => await CopyLengthAsync(framing.Length),
            _ => await CopyLengthAsync(long.MaxValue),
        };
    }

    private ForwardResult Parse(in ReadOnlySequence<byte> bytes, ResponseHeadTaker? take)
    {
        var fields = Lists.Get();
        var result = Parse(bytes.IsSingleSegment ? bytes.FirstSpan : bytes.ToArray(), fields, take);
        fields.Clear();
        Lists.Return(fields);
        return result;
    }

    private ForwardResult Parse(ReadOnlySpan<byte> head, HeaderList fields, ResponseHeadTaker? take)
    {
        if (ResponseHead.Parse(ref head, fields, HttpMethods.IsHead(context.Request.Method), out var response) != HeadStatus.Complete)
            return Malformed(ResponseFault.InHead(head, fields));

        Response = response;
        if (response.Status == StatusCodes.Status100Continue)
            Held?.RecordAnswer(response.Status, AuthenticationOffer.None);
        if (response.IsInterim)
            return ForwardResult.Done;
        clock.Answered();
        if (take is not null && response.Status == (int)System.Net.HttpStatusCode.SwitchingProtocols)
            return take(response, head, fields.Fields);
        if (response.Status < StatusCodes.Status200OK)
            return new(ProxyError.UpstreamProtocolError, "The service switched protocols unexpectedly.");

        Offer = ConnectionAuthentication.OfferIn(response.Status, head, fields.Fields);
        IdleLifetime = IdleTimeout.In(head, fields.Fields);
        ResponseApplier.Apply(context, response, head, fields.Fields);
        Held?.RecordAnswer(response.Status, Offer);
        // The client may or may not send its body now.
        if (Held is { IsRefused: true })
            context.Response.Headers.Connection = context.Response.Headers.Upgrade.Count == 0 ? "close" : "Upgrade, close";
        // Behind a proxy, clients begin a Windows login only if it promises them a connection of their own (RFC 4559 6).
        if (Offer != AuthenticationOffer.None && request.Context.Pass is { IsPlainRequest: true })
            context.Response.Headers["Proxy-Support"] = "Session-Based-Authentication";
        // Kestrel makes chunks itself, but has no place for trailers in HTTP/1.1. A 205 has no body, and Kestrel lets nobody say how it would be framed.
        _writesChunks = response.Framing.Kind == BodyKind.Chunked && response.Status != StatusCodes.Status205ResetContent && HttpProtocol.IsHttp11(context.Request.Protocol);
        if (_writesChunks)
            context.Response.Headers.TransferEncoding = "chunked";
        ResponseRewrite.Apply(context.Response, request, watch, isUpgraded: false);
        return ForwardResult.Done;
    }

    private bool HasUnread()
    {
        if (!_input.TryRead(out var result))
            return false;
        _input.AdvanceTo(result.Buffer.Start);
        return !result.Buffer.IsEmpty;
    }

    private async ValueTask<ForwardResult> CopyLengthAsync(long length)
    {
        var untilClose = length == long.MaxValue;
        while (length > 0)
        {
            var result = await _input.ReadAsync(clock.Token);
            var piece = result.Buffer.Slice(0, Math.Min(length, result.Buffer.Length));
            if (!piece.IsEmpty && !await WriteAsync(piece))
                return new(ProxyError.ClientGone);

            length -= untilClose ? 0 : piece.Length;
            _input.AdvanceTo(piece.End);
            if (result.IsCompleted && length > 0)
                return untilClose ? ForwardResult.Done : CutShort();
        }

        KeepsStream = Response.KeepsAlive;
        return ForwardResult.Done;
    }

    private async ValueTask<ForwardResult> CopyChunksAsync()
    {
        var scanner = new ChunkedScanner(MessageKind.Response);
        while (true)
        {
            var result = await _input.ReadAsync(clock.Token);
            var rest = result.Buffer;
            while (true)
            {
                var status = scanner.ReadData(rest, out var used, out var data);
                if (status == ChunkedStatus.Malformed)
                    return Malformed(ResponseFault.InChunks(rest.Slice(used), scanner.IsInTrailers));
                if (status == ChunkedStatus.Complete)
                    return await CompleteChunksAsync(rest.Slice(0, used), scanner.TrailerLength);
                if (!data.IsEmpty && !await WriteAsync(data))
                    return new(ProxyError.ClientGone);

                rest = rest.Slice(used);
                if (data.IsEmpty)
                    break;
            }

            _input.AdvanceTo(rest.Start, rest.End);
            if (result.IsCompleted)
                return CutShort();
            if (!context.Response.HasStarted) // a part of a chunk's size is no reason to hold the head back
                await FlushAsync();
        }
    }

    private async ValueTask<ForwardResult> CompleteChunksAsync(ReadOnlySequence<byte> last, int trailerLength)
    {
        var trailers = trailerLength > 2 ? last.Slice(last.Length - trailerLength) : default;
        if (_writesChunks)
        {
            var output = context.Response.BodyWriter;
            output.WriteChunkSize(0);
            if (trailers.IsEmpty)
                output.EndLine();
            else
                TrailerSection.Write(output, trailers);
            await FlushAsync();
        }
        else if (!trailers.IsEmpty)
        {
            ResponseApplier.ApplyTrailers(context, trailers.IsSingleSegment ? trailers.FirstSpan : trailers.ToArray(), new());
        }

        _input.AdvanceTo(last.End);
        KeepsStream = Response.KeepsAlive;
        return ForwardResult.Done;
    }

    /// <summary>
    /// Writes and flushes a piece, never much at once, so that what a client does not take stays in the stream, where it is accounted for; false if
    /// the client reads no more.
    /// </summary>
    private async ValueTask<bool> WriteAsync(ReadOnlySequence<byte> piece)
    {
        var output = context.Response.BodyWriter;
        while (true)
        {
            var part = piece.Slice(0, Math.Min(piece.Length, TransportMemory.LimitPiece(ExchangeRules.MaxPiece)));
            if (_writesChunks)
                output.WriteChunkSize(part.Length);
            foreach (var segment in part)
                output.Write(segment.Span);
            if (_writesChunks)
                output.EndLine();
            var flushed = await FlushAsync();
            clock.Touch();
            watch?.AddOut(part.Length);
            if (flushed.IsCompleted || flushed.IsCanceled)
                return false;
            piece = piece.Slice(part.Length);
            if (piece.IsEmpty)
                return true;
        }
    }

    private async ValueTask<FlushResult> FlushAsync()
    {
        clock.WaitsForReader = true;
        var flushed = await context.Response.BodyWriter.FlushAsync(clock.Token);
        clock.WaitsForReader = false;
        return flushed;
    }

    private static ForwardResult Malformed(string fault) => new(ProxyError.UpstreamProtocolError, $"The service sent invalid HTTP {fault}.");

    private static ForwardResult CutShort() => new(ProxyError.UpstreamUnreachable, "The service closed the connection before the end of its response.");
}

/// <summary>Takes a 101 response's head; its bytes are gone afterwards.</summary>
internal delegate ForwardResult ResponseHeadTaker(in ResponseHead response, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields);

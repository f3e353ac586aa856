using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Observing;
using Pico.Server.Proxy.General.Uploads;
using Pico.Server.Proxy.Wire;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.General.Http1Client;

/// <summary>Streams a request's body to an HTTP/1.1 service while its response is read.</summary>
internal static class RequestBodySender
{
    private static readonly byte[] CrLf = [.. "\r\n"u8];

    /// <summary>
    /// Sends the body; true when all of it was sent. A fault of the client's fails <paramref name="clock"/>. That the service takes no more
    /// does not: it may well answer nevertheless. What is sent is added to <paramref name="sent"/>; stopped by the clock, it can be called again to go on from there. Never throws.
    /// </summary>
    public static async Task<bool> SendAsync(HttpContext context, TunnelStream stream, BodyKind framing, SentBody sent, ExchangeClock clock, RequestWatch? watch)
    {
        try
        {
            await SendPiecesAsync(context.Request.BodyReader, stream, framing, sent, clock, watch);
            if (framing == BodyKind.Chunked)
            {
                var last = LastChunk(context.Request);
                sent.Add(new ReadOnlySequence<byte>(last));
                sent.IsComplete = true;
                await stream.WriteAsync(last, clock.Token);
            }

            clock.RequestSent();
            return true;
        }
        catch (StreamException)
        {
            clock.RequestSent();
        }
        catch (Exception exception)
        {
            clock.Fail(ClientFaults.Of(exception)); // if the clock has cancelled it, it knows why
        }

        return false;
    }

    /// <summary>
    /// Goes on with <paramref name="sending"/> (<see cref="SendAsync"/>) when the request was answered already; true when all was sent. When the service takes no more, what still comes is thrown
    /// away, so that a client that sends everything first gets to reading the answer. Ends with <paramref name="clock"/>. Never throws.
    /// </summary>
    public static async Task<bool> FinishAsync(Task<bool> sending, HttpContext context, TunnelStream stream, ExchangeClock clock, RequestWatch? watch)
    {
        if (await clock.StandsStillAsync(sending, stream))
            stream.Abort(StreamError.Cancelled);
        if (await sending)
            return true;
        if (!HttpProtocol.IsHttp2(context.Request.Protocol)) // there the client is told to stop
            await DiscardAsync(context.Request.BodyReader, clock, watch);
        return false;
    }

    private static async Task DiscardAsync(PipeReader body, ExchangeClock clock, RequestWatch? watch)
    {
        using var over = body.StopOn(clock.Token);
        try
        {
            while (!clock.Token.IsCancellationRequested)
            {
                var result = await body.ReadAsync();
                clock.Touch();
                watch?.AddIn(result.Buffer.Length);
                body.AdvanceTo(result.Buffer.End);
                if (result.IsCompleted)
                    return;
            }
        }
        catch (Exception exception)
        {
            clock.Fail(ClientFaults.Of(exception));
        }
    }

    private static async Task SendPiecesAsync(PipeReader body, TunnelStream stream, BodyKind framing, SentBody sent, ExchangeClock clock, RequestWatch? watch)
    {
        var size = new ArrayBufferWriter<byte>(16);
        if (body is UploadReader reader)
            reader.Upload.Destination = stream;
        // Another try may have to go on reading from here.
        using var over = body.StopOn(clock.Token);
        while (true)
        {
            clock.WaitsForClient = true;
            var result = (await body.ReadAsync()).Limit(TunnelStream.FullPiece);
            clock.WaitsForClient = false;
            if (clock.Token.IsCancellationRequested)
            {
                body.AdvanceTo(result.Buffer.Start);
                clock.Token.ThrowIfCancellationRequested();
            }

            clock.Touch();
            watch?.AddIn(result.Buffer.Length);
            try
            {
                if (framing == BodyKind.Chunked && !result.Buffer.IsEmpty)
                    await SendChunkAsync(stream, result.Buffer, size, sent, clock.Token);
                else
                    await SendPieceAsync(stream, result, sent, clock.Token);
            }
            finally
            {
                body.AdvanceTo(result.Buffer.End);
            }

            clock.Touch();
            if (result.IsCompleted)
                return;
        }
    }

    private static ValueTask SendPieceAsync(TunnelStream stream, in ReadResult piece, SentBody sent, CancellationToken cancellationToken)
    {
        sent.Add(piece.Buffer);
        sent.IsComplete = piece.IsCompleted;
        return stream.WriteAsync(piece.Buffer, cancellationToken);
    }

    private static async ValueTask SendChunkAsync(TunnelStream stream, ReadOnlySequence<byte> data, ArrayBufferWriter<byte> size, SentBody sent, CancellationToken cancellationToken)
    {
        size.ResetWrittenCount();
        size.WriteChunkSize(data.Length);
        // All of it before any is sent: what is sent again has no half of a chunk.
        sent.Add(new ReadOnlySequence<byte>(size.WrittenMemory));
        sent.Add(data);
        sent.Add(new ReadOnlySequence<byte>(CrLf));
        await stream.WriteAsync(size.WrittenMemory, cancellationToken);
        await stream.WriteAsync(data, cancellationToken);
        await stream.WriteAsync(CrLf, cancellationToken);
    }

    /// <summary>The end of a chunked body, with the client's trailers. Those that could pass for framing or routing are left out.</summary>
    private static ReadOnlyMemory<byte> LastChunk(HttpRequest request)
    {
        var output = new ArrayBufferWriter<byte>(64);
        output.Write("0\r\n"u8);
        if (request.SupportsTrailers() && request.CheckTrailersAvailable())
        {
            foreach (var (name, values) in request.HttpContext.Features.GetRequiredFeature<IHttpRequestTrailersFeature>().Trailers)
            {
                foreach (var value in values)
                    output.WriteTrailer(name, value ?? "");
            }
        }

        output.EndLine();
        return output.WrittenMemory;
    }
}

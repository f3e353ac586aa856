using System.Net;
using Pico.Server.Observing;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// A response's content as YARP reads it: it is as long as its head says, or fails (RFC 9113 8.1.1, which .NET's client leaves to others). If <paramref name="asChunks"/>, it comes as
/// HTTP/1.1 sends it, with its trailers.
/// </summary>
internal sealed class ResponseBody(HttpResponseMessage response, long? length, bool asChunks, ExchangeClock clock, RequestWatch? watch) : HttpContent
{
    private readonly HttpContent _inner = response.Content;

    protected override async Task<Stream> CreateContentReadStreamAsync()
    {
        var measured = new MeasuredStream(await _inner.ReadAsStreamAsync(), length, clock, watch);
        return asChunks ? new ChunkedStream(measured, response) : measured;
    }

    protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
    {
        await using var content = await CreateContentReadStreamAsync();
        await content.CopyToAsync(stream);
    }

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _inner.Dispose();
        base.Dispose(disposing);
    }

    private sealed class MeasuredStream(Stream inner, long? length, ExchangeClock clock, RequestWatch? watch) : ReadOnlyStream(inner)
    {
        private long _read;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            clock.WaitsForReader = false;
            var read = await Inner.ReadAsync(buffer, cancellationToken);
            clock.WaitsForReader = read > 0; // until the next read
            if (buffer.IsEmpty) // waits for bytes, takes none
                return read;
            clock.Touch();
            watch?.AddOut(read);
            _read += read;
            if (length is { } promised && (_read > promised || (read == 0 && _read < promised)))
            {
                throw new HttpIOException(
                    HttpRequestError.InvalidResponse,
                    $"The response's Content-Length is {promised}, but {(read == 0 ? "only " : "at least ")}{_read} bytes were received.");
            }

            return read;
        }
    }
}

using System.Net;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>A response's content whose stream passes through others. Disposing of a half-read HTTP/2 response notifies the service.</summary>
/// <param name="inner">The content that .NET's client has made.</param>
/// <param name="wrap">Returns a stream that owns the given one.</param>
internal sealed class WrappedContent(HttpContent inner, Func<Stream, Stream> wrap) : HttpContent
{
    protected override async Task<Stream> CreateContentReadStreamAsync() => wrap(ClientScheduling.ReadInline(await inner.ReadAsStreamAsync()));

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
            inner.Dispose();
        base.Dispose(disposing);
    }
}

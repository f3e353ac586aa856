using System.Net;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Http2;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>A response's content whose reads give its service credit. After an upgrade, its stream is also written.</summary>
/// <param name="inner">The content that .NET's client has made.</param>
/// <param name="window">The response's window, which the caller disposes of.</param>
internal sealed class CreditedContent(HttpContent inner, CallWindow window) : HttpContent
{
    protected override async Task<Stream> CreateContentReadStreamAsync() => new CreditedStream(await inner.ReadAsStreamAsync(), window);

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

    private sealed class CreditedStream(Stream inner, CallWindow window) : AsyncStream
    {
        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await inner.ReadAsync(buffer, cancellationToken);
            if (count > 0)
                window.RecordRead(count);
            return count;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.WriteAsync(buffer, cancellationToken);

        public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

        protected override void Dispose(bool disposing)
        {
            if (disposing)
                inner.Dispose();
            base.Dispose(disposing);
        }
    }
}

using System.Net;

namespace Pico.Benchmarks.Distance;

/// <summary>A body of any size that needs no memory. Nothing on its way compresses it.</summary>
internal sealed class Zeros(long bytes) : HttpContent
{
    private static readonly byte[] Block = new byte[64 * 1024];

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        for (var left = bytes; left > 0; left -= Block.Length)
        {
            await stream.WriteAsync(Block.AsMemory(0, (int)Math.Min(left, Block.Length)), cancellationToken);

            // Kestrel takes every write to a broken connection at once, and needs a free thread to cancel the request.
            // Without this, many such bodies hold all threads for seconds, also those of the other cases.
            if (left > Block.Length)
                await Task.Yield();
        }
    }

    protected override bool TryComputeLength(out long length)
    {
        length = bytes;
        return true;
    }
}

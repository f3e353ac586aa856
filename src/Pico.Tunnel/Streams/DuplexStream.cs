using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Pico.Tunnel.Streams;

/// <summary>
/// What both directions of a byte connection have in common as a <see cref="Stream"/>: read from a pipe, asynchronously only, while somebody writes. A read into nothing waits until there
/// is something to read.
/// </summary>
/// <param name="input">What is received.</param>
public abstract class DuplexStream(PipeReader input) : AsyncStream
{
    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var result = await input.ReadAsync(cancellationToken);
        // A cancellation that was meant for the reader before is not the end.
        while (result is { IsCanceled: true, IsCompleted: false, Buffer.IsEmpty: true })
        {
            input.AdvanceTo(result.Buffer.End);
            result = await input.ReadAsync(cancellationToken);
        }

        var count = (int)Math.Min(result.Buffer.Length, buffer.Length);
        var taken = result.Buffer.Slice(0, count);
        taken.CopyTo(buffer.Span);
        input.AdvanceTo(taken.End);
        return count;
    }
}

using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Tls;

/// <summary>
/// TLS that keeps a tunnel's batches whole. (1) A large write ends with the flush that <see cref="RecordWriter"/> waits for.
/// (2) A read goes on while full records follow without a wait. Each record alone would become a write to a client or service.
/// </summary>
/// <param name="tls">It takes ownership of this.</param>
public sealed class BatchedTls(SslStream tls) : AsyncStream
{
    /// <summary>Less than this cannot become a write of <see cref="RecordWriter.FullRecord"/>, with any cipher's overhead.</summary>
    private const int Little = RecordWriter.FullRecord / 2;

    private ValueTask<int>? _waiting; // a read into nothing, which the last call has left

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        buffer.Length < Little ? tls.WriteAsync(buffer, cancellationToken) : WriteAndFlushAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_waiting is { } waiting)
        {
            _waiting = null;
            await waiting;
        }

        var last = await tls.ReadAsync(buffer, cancellationToken);
        var count = last;
        while (last >= RecordWriter.FullRecord && count < buffer.Length) // 2
        {
            // A failure waits for the next call too, so that the bytes before it arrive.
            var next = tls.ReadAsync(Memory<byte>.Empty, cancellationToken);
            if (!next.IsCompletedSuccessfully)
            {
                _waiting = next;
                break;
            }

            await next;
            count += last = await tls.ReadAsync(buffer[count..], cancellationToken);
        }

        return count;
    }

    /// <inheritdoc/>
    [SuppressMessage("Usage", "CA2215:Dispose methods should call base class dispose", Justification = "Kestrel forbids the Dispose that the base calls.")]
    public override ValueTask DisposeAsync() => tls.DisposeAsync();

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
            tls.Dispose();
        base.Dispose(disposing);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask WriteAndFlushAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken) // 1
    {
        await tls.WriteAsync(buffer, cancellationToken);
        await tls.FlushAsync(cancellationToken);
    }
}

using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Tls;

/// <summary>
/// TLS that keeps a tunnel's batches whole. (1) A large write ends with the flush that <see cref="RecordWriter"/> waits for.
/// (2) A read continues while full TLS records are available at once. Otherwise each record would cause its own write to a client or service.
/// </summary>
/// <param name="tls">The inner stream, which this instance owns.</param>
public sealed class BatchedTls(SslStream tls) : AsyncStream
{
    /// <summary>Smaller writes need no flush, because they stay below <see cref="RecordWriter.FullRecord"/> with any cipher's overhead.</summary>
    private const int Little = RecordWriter.FullRecord / 2;

    private ValueTask<int>? _waiting; // a zero-byte read left over from the previous call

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
            // A pending or failed read is deferred to the next call, so that the bytes already read are returned.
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

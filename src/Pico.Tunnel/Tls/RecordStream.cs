using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Tls;

/// <summary>
/// Buffers the connection under a tunnel's TLS, so that one system call moves a whole batch. It suits processes with few tunnels.
/// <see cref="System.Net.Security.SslStream"/> alone would peek, and then read 32 KiB. <see cref="BatchedTls"/> belongs above it.
/// </summary>
/// <param name="connection">The inner stream, which this instance owns.</param>
public sealed class RecordStream(Stream connection) : DelegatingStream(connection)
{
    private readonly RecordWriter _output = new(RecordWriter.WriterOf(connection));

    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "A read may still use it; the collector takes it then.")]
    private Block? _block; // null unless bytes are unread
    private int _start;
    private int _end;

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _block is null ? ReceiveAsync(buffer, cancellationToken) : ValueTask.FromResult(Take(_block, buffer));

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        FinishWriteAsync(_output.WriteAsync(buffer, cancellationToken));

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => FinishWriteAsync(_output.FlushAsync(cancellationToken)).AsTask();

    /// <summary>Supported because TLS writes the alert of a failed handshake synchronously.</summary>
    public override void Write(byte[] buffer, int offset, int count) => Inner.Write(buffer, offset, count);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask FinishWriteAsync(ValueTask<FlushResult> writing)
    {
        try
        {
            await writing;
        }
        catch (Exception failure) when (_output.UnflushedBytes > 0)
        {
            await _output.CompleteAsync(failure); // gives back the blocks of the records that were not sent
            throw;
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        // After a small read, wait with a small block to save memory.
        var block = (_end < BlockPool.Small.MaxBufferSize ? BlockPool.Small : BlockPool.Large).Rent();
        try
        {
            (_start, _end) = (0, await Inner.ReadAsync(block.Memory, cancellationToken));
        }
        catch
        {
            block.Dispose();
            throw;
        }

        return Take(_block = block, buffer);
    }

    private int Take(Block block, Memory<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _end - _start);
        block.Memory.Slice(_start, count).CopyTo(buffer);
        _start += count;
        if (_start == _end)
        {
            _block = null;
            block.Dispose();
        }

        return count;
    }
}

using System.Buffers;
using System.IO.Pipelines;
using Pico.Tunnel.Buffers;

namespace Pico.Tunnel.Tls;

/// <summary>
/// The output under TLS. <see cref="System.Net.Security.SslStream"/> writes two records at a time, and each write would be a system call.
/// So full records wait here for the next flush, or for a shorter write. Handshakes, alerts and small messages go out at once.
/// </summary>
/// <param name="output">Gets the records.</param>
public sealed class RecordWriter(PipeWriter output) : PipeWriter
{
    /// <summary>The payload of a full record (RFC 8446 5.1).</summary>
    public const int FullRecord = 16 * 1024;

    private static readonly StreamPipeWriterOptions Batches = new(BlockPool.Large, leaveOpen: true);

    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => output.CanGetUnflushedBytes;

    /// <inheritdoc/>
    public override long UnflushedBytes => output.UnflushedBytes;

    /// <summary>An output that gives <paramref name="connection"/> a whole batch in one write, and never closes it.</summary>
    public static PipeWriter WriterOf(Stream connection) => Create(connection, Batches);

    /// <summary>Gives all later records to <paramref name="other"/>. Call it between two writes, after a flush.</summary>
    public void Redirect(PipeWriter other) => output = other;

    /// <inheritdoc/>
    public override ValueTask<FlushResult> WriteAsync(ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        var isFull = source.Length >= FullRecord;
        if (!isFull && output.UnflushedBytes == 0)
            return output.WriteAsync(source, cancellationToken);
        output.Write(source.Span);
        return isFull ? default : output.FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
        output.UnflushedBytes == 0 ? default : output.FlushAsync(cancellationToken);

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => output.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => output.GetSpan(sizeHint);

    /// <inheritdoc/>
    public override void Advance(int bytes) => output.Advance(bytes);

    /// <inheritdoc/>
    public override void CancelPendingFlush() => output.CancelPendingFlush();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => output.Complete(exception);
}

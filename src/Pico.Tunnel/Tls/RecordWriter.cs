using System.Buffers;
using System.IO.Pipelines;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Tls;

/// <summary>
/// The output under TLS. <see cref="System.Net.Security.SslStream"/> writes two records at a time, and each write would be a system call.
/// So full records wait here for the next flush, or for a shorter write. Handshakes, alerts and small messages go out at once.
/// </summary>
/// <param name="output">Gets the records.</param>
public sealed class RecordWriter(PipeWriter output) : DelegatingPipeWriter(output)
{
    /// <summary>The payload of a full record (RFC 8446 5.1).</summary>
    public const int FullRecord = 16 * 1024;

    private static readonly StreamPipeWriterOptions Batches = new(BlockPool.Large, leaveOpen: true);

    /// <summary>An output that gives <paramref name="connection"/> a whole batch in one write, and never closes it.</summary>
    public static PipeWriter WriterOf(Stream connection) => Create(connection, Batches);

    /// <summary>Gives all later records to <paramref name="other"/>. Call it between two writes, after a flush.</summary>
    public void Redirect(PipeWriter other) => Inner = other;

    /// <inheritdoc/>
    public override ValueTask<FlushResult> WriteAsync(ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        var isFull = source.Length >= FullRecord;
        if (!isFull && Inner.UnflushedBytes == 0)
            return Inner.WriteAsync(source, cancellationToken);
        Inner.Write(source.Span);
        return isFull ? default : Inner.FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
        Inner.UnflushedBytes == 0 ? default : Inner.FlushAsync(cancellationToken);
}

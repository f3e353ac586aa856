using System.IO.Pipelines;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Proxy.Connections;

/// <summary>Tells a socket's buffers how much is about to be sent.</summary>
/// <param name="output">The transport's output.</param>
/// <param name="buffers">Lets the kernel hold more for a large write.</param>
internal sealed class MeteredWriter(PipeWriter output, ClientBuffers buffers) : PipeWriter
{
    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => output.CanGetUnflushedBytes;

    /// <inheritdoc/>
    public override long UnflushedBytes => output.UnflushedBytes;

    /// <inheritdoc/>
    public override ValueTask<FlushResult> WriteAsync(ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        buffers.BeginSend(output.UnflushedBytes + source.Length);
        return output.WriteAsync(source, cancellationToken);
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        buffers.BeginSend(output.UnflushedBytes);
        return output.FlushAsync(cancellationToken);
    }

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

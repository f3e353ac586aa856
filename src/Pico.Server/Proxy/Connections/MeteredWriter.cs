using System.IO.Pipelines;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.Connections;

/// <summary>Tells a socket's buffers how much is about to be sent.</summary>
/// <param name="output">The transport's output.</param>
/// <param name="buffers">Lets the kernel hold more for a large write.</param>
internal sealed class MeteredWriter(PipeWriter output, ClientBuffers buffers) : DelegatingPipeWriter(output)
{
    /// <inheritdoc/>
    public override ValueTask<FlushResult> WriteAsync(ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        buffers.BeginSend(Inner.UnflushedBytes + source.Length);
        return Inner.WriteAsync(source, cancellationToken);
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        buffers.BeginSend(Inner.UnflushedBytes);
        return Inner.FlushAsync(cancellationToken);
    }
}

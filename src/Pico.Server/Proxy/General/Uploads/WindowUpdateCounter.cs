using System.IO.Pipelines;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>
/// The output of an HTTP/2 connection. It reports each WINDOW_UPDATE that Kestrel writes, because Kestrel does not expose its windows. It copies no data.
/// </summary>
/// <param name="output">The connection's output, to which nothing has been written.</param>
/// <param name="onUpdate">Gets a frame's stream and increment.</param>
internal sealed class WindowUpdateCounter(PipeWriter output, Action<int, int> onUpdate) : DelegatingPipeWriter(output)
{
    private readonly FrameScanner _frames = FrameScanner.ForWindowUpdates(onUpdate);
    private Memory<byte> _buffer;

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => _buffer = Inner.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        _frames.Scan(_buffer.Span[..bytes]);
        _buffer = _buffer[bytes..];
        Inner.Advance(bytes);
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        _buffer = default; // an idle connection must not keep a block alive
        return Inner.FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override ValueTask CompleteAsync(Exception? exception = null) => Inner.CompleteAsync(exception);
}

using System.IO.Pipelines;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>
/// The output of an HTTP/2 connection. It reports each WINDOW_UPDATE that Kestrel writes, because Kestrel does not expose its windows. It copies no data.
/// </summary>
/// <param name="output">The connection's output, to which nothing has been written.</param>
/// <param name="onUpdate">Gets a frame's stream and increment.</param>
internal sealed class WindowUpdateCounter(PipeWriter output, Action<int, int> onUpdate) : PipeWriter
{
    private readonly FrameScanner _frames = FrameScanner.ForWindowUpdates(onUpdate);
    private Memory<byte> _buffer;

    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => output.CanGetUnflushedBytes;

    /// <inheritdoc/>
    public override long UnflushedBytes => output.UnflushedBytes;

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => _buffer = output.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        _frames.Scan(_buffer.Span[..bytes]);
        _buffer = _buffer[bytes..];
        output.Advance(bytes);
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        _buffer = default; // an idle connection must not keep a block alive
        return output.FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush() => output.CancelPendingFlush();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => output.Complete(exception);

    /// <inheritdoc/>
    public override ValueTask CompleteAsync(Exception? exception = null) => output.CompleteAsync(exception);
}

using System.IO.Pipelines;

namespace Pico.Tunnel.Streams;

/// <summary>Passes each call on to <paramref name="inner"/>. A subclass overrides what it changes.</summary>
public abstract class DelegatingPipeWriter(PipeWriter inner) : PipeWriter
{
    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => Inner.CanGetUnflushedBytes;

    /// <inheritdoc/>
    public override long UnflushedBytes => Inner.UnflushedBytes;

    /// <summary>The wrapped writer.</summary>
    protected PipeWriter Inner { get; set; } = inner;

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => Inner.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => Inner.GetSpan(sizeHint);

    /// <inheritdoc/>
    public override void Advance(int bytes) => Inner.Advance(bytes);

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) => Inner.FlushAsync(cancellationToken);

    /// <inheritdoc/>
    public override void CancelPendingFlush() => Inner.CancelPendingFlush();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => Inner.Complete(exception);
}

using System.IO.Pipelines;

namespace Pico.Tunnel.Streams;

/// <summary>Passes each call on to <paramref name="inner"/>. A subclass overrides what it changes.</summary>
public abstract class DelegatingPipeReader(PipeReader inner) : PipeReader
{
    /// <summary>The wrapped reader.</summary>
    protected PipeReader Inner => inner;

    /// <inheritdoc/>
    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) => inner.ReadAsync(cancellationToken);

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result) => inner.TryRead(out result);

    /// <inheritdoc/>
    public sealed override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => inner.AdvanceTo(consumed, examined);

    /// <inheritdoc/>
    public override void CancelPendingRead() => inner.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => inner.Complete(exception);
}

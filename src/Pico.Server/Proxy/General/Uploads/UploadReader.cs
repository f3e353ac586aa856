using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http.Features;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>Takes the place of Kestrel's reader of a body, and reports each step to <paramref name="upload"/>. It copies nothing.</summary>
internal sealed class UploadReader(PipeReader body, Upload upload) : PipeReader, IRequestBodyPipeFeature
{
    private ReadOnlySequence<byte> _buffer;

    public Upload Upload => upload;

    /// <inheritdoc/>
    public PipeReader Reader => this;

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        upload.BeginRead();
        var read = await body.ReadAsync(cancellationToken);
        Record(read);
        return read;
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        upload.BeginRead();
        if (!body.TryRead(out result))
            return false;
        Record(result);
        return true;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        var bytes = _buffer.Slice(0, consumed).Length;
        body.AdvanceTo(consumed, examined);
        upload.Advance(bytes);
    }

    /// <inheritdoc/>
    public override void CancelPendingRead() => body.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => body.Complete(exception);

    private void Record(in ReadResult read)
    {
        _buffer = read.Buffer;
        upload.EndRead(_buffer.Length);
    }
}

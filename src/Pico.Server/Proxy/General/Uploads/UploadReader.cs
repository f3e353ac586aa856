using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http.Features;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>Takes the place of Kestrel's reader of a body, and reports each step to <paramref name="upload"/>. It copies nothing.</summary>
internal sealed class UploadReader(PipeReader body, Upload upload) : DelegatingPipeReader(body), IRequestBodyPipeFeature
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
        var read = await Inner.ReadAsync(cancellationToken);
        Record(read);
        return read;
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        upload.BeginRead();
        if (!Inner.TryRead(out result))
            return false;
        Record(result);
        return true;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        var bytes = _buffer.Slice(0, consumed).Length;
        Inner.AdvanceTo(consumed, examined);
        upload.Advance(bytes);
    }

    private void Record(in ReadResult read)
    {
        _buffer = read.Buffer;
        upload.EndRead(_buffer.Length);
    }
}

using System.Buffers;
using System.IO.Pipelines;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;
using Pico.Tunnel.Streams;

namespace Pico.Agent.Proxying;

/// <summary>A stream or a session, for as long as its client speaks SOCKS5 or CONNECT. What follows the request stays in the stream.</summary>
/// <param name="stream">The client's connection.</param>
internal sealed class ProxyTalk(IByteStream stream) : SpliceEnd
{
    /// <inheritdoc/>
    public override PipeReader Input { get; } = new RequestReader(stream);

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlySequence<byte> data) => stream.WriteAsync(data.ToArray());

    /// <inheritdoc/>
    public override void CompleteOutput() => stream.CompleteOutput();

    /// <inheritdoc/>
    public override void Abort(StreamError error) => stream.Abort(error);

    /// <summary>Takes the beginning of a message out of the stream, and shows it again with the rest. A session's sender may wait for that.</summary>
    private sealed class RequestReader(IByteStream stream) : PipeReader
    {
        private byte[] _begun = [];
        private ReadOnlySequence<byte> _read;
        private ReadOnlySequence<byte> _shown;

        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            var result = await stream.ReadAsync(cancellationToken);
            _read = result.Buffer;
            _shown = _begun.Length == 0 ? _read : new([.. _begun, .. _read.ToArray()]);
            return new ReadResult(_shown, isCanceled: false, result.IsCompleted);
        }

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            var taken = _shown.Slice(0, examined).Length - _begun.Length;
            _begun = _shown.Slice(consumed, examined).ToArray();
            stream.Advance(_read.Slice(0, taken));
        }

        public override bool TryRead(out ReadResult result) => throw new NotSupportedException();

        public override void CancelPendingRead() => throw new NotSupportedException();

        public override void Complete(Exception? exception = null) => throw new NotSupportedException();
    }
}

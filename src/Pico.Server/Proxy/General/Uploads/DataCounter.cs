using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>
/// The input of an HTTP/2 connection. It reports each DATA frame that Kestrel takes, because Kestrel does not tell how much of a body it holds.
/// It reads only the frames' headers (RFC 9113 4.1), and leaves all checks to Kestrel.
/// <code>
///   length (24) | type (8) | flags (8) | reserved (1) | stream (31) | payload
/// </code>
/// </summary>
/// <param name="input">The connection's bytes, beginning with the client's preface.</param>
/// <param name="onData">Gets a frame's stream and length.</param>
internal sealed class DataCounter(PipeReader input, Action<int, int> onData) : PipeReader
{
    private const int PrefaceLength = 24;
    private const int HeaderLength = 9;
    private const int TypeAt = 3;
    private const int StreamAt = 5;
    private const byte Data = 0;
    private const int BytesPerTurn = 128 * 1024;
    private const int LongQueue = 64;

    private readonly byte[] _header = new byte[HeaderLength];
    private int _headerFilled;
    private long _bytesInTurn;
    private int _toSkip = PrefaceLength;
    private ReadOnlySequence<byte> _buffer;

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (_bytesInTurn >= BytesPerTurn)
        {
            _bytesInTurn = 0;
            // Requests begin, end and are reset on the thread pool. Yield while it has a backlog, or further reads would fill memory unchecked.
            if (ThreadPool.PendingWorkItemCount > LongQueue)
                await Task.Yield();
        }

        var read = await input.ReadAsync(cancellationToken);
        _buffer = read.Buffer;
        return read;
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        var hasRead = input.TryRead(out result);
        _buffer = result.Buffer;
        return hasRead;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        foreach (var segment in _buffer.Slice(0, consumed))
            Scan(segment.Span);
        input.AdvanceTo(consumed, examined);
    }

    /// <inheritdoc/>
    public override void CancelPendingRead() => input.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => input.Complete(exception);

    /// <inheritdoc/>
    public override ValueTask CompleteAsync(Exception? exception = null) => input.CompleteAsync(exception);

    private void Scan(ReadOnlySpan<byte> bytes)
    {
        _bytesInTurn += bytes.Length;
        while (bytes.Length > _toSkip)
        {
            var part = bytes.Slice(_toSkip, Math.Min(bytes.Length - _toSkip, HeaderLength - _headerFilled));
            part.CopyTo(_header.AsSpan(_headerFilled));
            bytes = bytes[(_toSkip + part.Length)..];
            (_headerFilled, _toSkip) = (_headerFilled + part.Length, 0);
            if (_headerFilled < HeaderLength)
                return;

            (_headerFilled, _toSkip) = (0, BinaryPrimitives.ReadInt32BigEndian(_header) >>> 8);
            if (_header[TypeAt] == Data)
                onData(BinaryPrimitives.ReadInt32BigEndian(_header.AsSpan(StreamAt)) & int.MaxValue, _toSkip);
        }

        _toSkip -= bytes.Length;
    }
}

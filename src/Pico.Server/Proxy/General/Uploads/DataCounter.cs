using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>
/// The input of an HTTP/2 connection. It reports each DATA frame that Kestrel takes, because Kestrel does not tell how much of a body it holds.
/// </summary>
/// <param name="input">The connection's bytes, beginning with the client's preface.</param>
/// <param name="onData">Gets a frame's stream and length.</param>
/// <param name="pace">Gets the bytes that were read since its last call. Reading continues when its task completes.</param>
internal sealed class DataCounter(PipeReader input, Action<int, int> onData, Func<long, Task>? pace = null) : DelegatingPipeReader(input)
{
    private const int BytesPerTurn = 128 * 1024;
    private const int LongQueue = 64;

    private readonly FrameScanner _frames = FrameScanner.ForData(onData);
    private long _bytesInTurn;
    private ReadOnlySequence<byte> _buffer;

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (_bytesInTurn >= BytesPerTurn)
        {
            if (pace is not null)
                await pace(_bytesInTurn);
            _bytesInTurn = 0;
            // Requests begin, end and are reset on the thread pool. Yield while it has a backlog, or further reads would fill memory unchecked.
            if (ThreadPool.PendingWorkItemCount > LongQueue)
                await Task.Yield();
        }

        var read = await Inner.ReadAsync(cancellationToken);
        _buffer = read.Buffer;
        return read;
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        var hasRead = Inner.TryRead(out result);
        _buffer = result.Buffer;
        return hasRead;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        foreach (var segment in _buffer.Slice(0, consumed))
        {
            _bytesInTurn += segment.Length;
            _frames.Scan(segment.Span);
        }

        Inner.AdvanceTo(consumed, examined);
    }

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null)
    {
        // The connection's owner completes the input. If Kestrel did after its GOAWAY, the transport would report the client's next frame as a close.
        // Kestrel could then abort the connection, although the client is still reading its last response.
    }
}

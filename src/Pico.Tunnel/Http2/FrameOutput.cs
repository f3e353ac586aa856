using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Pico.Core.Tasks;
using Pico.Tunnel.Connections;

namespace Pico.Tunnel.Http2;

/// <summary>Sends the frames of one HTTP/2 connection in the order in which they were queued, with one write at a time. Any thread.</summary>
/// <param name="output">The connection.</param>
internal sealed class FrameOutput(Stream output)
{
    private const short InitialWindowSize = 4; // RFC 9113 6.5.2
    private const int LeastBuffer = 256;
    private const int MaxUnawaited = 16 * 1024;

    private readonly Lock _lock = new(); // guards the next four
    private byte[] _queued = [];
    private int _length;
    private bool _isSending;
    private TaskCompletionSource? _nextSent;
    private volatile ExceptionDispatchInfo? _failure;

    /// <summary>The bytes that wait for a write.</summary>
    public int Queued => Volatile.Read(ref _length);

    /// <summary>Queues whole frames.</summary>
    public void Queue(ReadOnlySpan<byte> frames)
    {
        lock (_lock)
        {
            if (_length + frames.Length > _queued.Length)
            {
                var larger = ArrayPool<byte>.Shared.Rent(Math.Max(LeastBuffer, 2 * _length) + frames.Length);
                _queued.AsSpan(0, _length).CopyTo(larger);
                ArrayPool<byte>.Shared.Return(_queued);
                _queued = larger;
            }

            frames.CopyTo(_queued.AsSpan(_length));
            _length += frames.Length;
        }
    }

    /// <summary>Queues WINDOW_UPDATE for a stream, or with 0 for the connection. Does nothing unless <paramref name="credit"/> is positive.</summary>
    public void QueueCredit(int streamId, int credit)
    {
        if (credit <= 0)
            return;
        Span<byte> frame = stackalloc byte[Http2Frame.Size + sizeof(int)];
        new Http2Frame(sizeof(int), Http2FrameType.WindowUpdate, 0, streamId).Write(frame);
        BinaryPrimitives.WriteInt32BigEndian(frame[Http2Frame.Size..], credit);
        Queue(frame);
    }

    /// <summary>Queues SETTINGS with the initial window of all streams, which also changes the open ones (RFC 9113 6.9.2).</summary>
    public void QueueInitialWindow(int size)
    {
        const int Length = sizeof(short) + sizeof(int);
        Span<byte> frame = stackalloc byte[Http2Frame.Size + Length];
        new Http2Frame(Length, Http2FrameType.Settings, 0, 0).Write(frame);
        BinaryPrimitives.WriteInt16BigEndian(frame[Http2Frame.Size..], InitialWindowSize);
        BinaryPrimitives.WriteInt32BigEndian(frame[^sizeof(int)..], size);
        Queue(frame);
    }

    /// <summary>
    /// Sends what is queued at the end of the <see cref="Trampoline"/>'s scope, so that the frames of several writes share one. The caller may hold a lock.
    /// If much is queued, it completes when the connection has taken that. Otherwise it completes at once, and a failure reaches the next call.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask FlushAsync()
    {
        Task sent;
        bool wasSending;
        lock (_lock)
        {
            sent = _length < MaxUnawaited ? Task.CompletedTask : (_nextSent ??= new()).Task;
            wasSending = _isSending;
            _isSending = true;
        }

        if (!wasSending)
            BackgroundTask.Watch(SendLaterAsync(), "sending to an HTTP/2 service");
        await sent;
        _failure?.Throw();
    }

    /// <summary>Starts to send what is queued, without waiting. A failure reaches the next <see cref="FlushAsync"/>. Call it without holding a lock.</summary>
    public void Flush()
    {
        if (Queued == 0)
            return;
        lock (_lock)
        {
            if (_isSending)
                return;
            _isSending = true;
        }

        BackgroundTask.Watch(SendAllAsync().AsTask(), "sending credit to an HTTP/2 service");
    }

    private async Task SendLaterAsync()
    {
        await Trampoline.YieldToEnd();
        await SendAllAsync();
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask SendAllAsync()
    {
        while (TryTake(out var frames, out var sent))
        {
            try
            {
                await output.WriteAsync(frames);
            }
            catch (Exception exception)
            {
                _failure ??= ExceptionDispatchInfo.Capture(exception);
            }

            ArrayPool<byte>.Shared.Return(frames.Array!);
            sent?.SetResult();
        }
    }

    private bool TryTake(out ArraySegment<byte> frames, out TaskCompletionSource? sent)
    {
        lock (_lock)
        {
            (frames, sent) = (new(_queued, 0, _length), _nextSent);
            (_queued, _length, _nextSent) = ([], 0, null);
            return _isSending = frames.Count > 0 || sent is not null;
        }
    }
}

using System.Buffers.Binary;
using System.Collections.Concurrent;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Tunnel;

/// <summary>Opens, answers and closes streams. Stream state changes only under the gate.</summary>
public sealed partial class TunnelConnection
{
    private readonly ConcurrentDictionary<uint, TunnelStream> _streams = new(concurrencyLevel: 1, capacity: 1);
    private readonly ReceiveBudget _budget;

    /// <summary>At this stream ID the peer is asked to replace the tunnel. Half a million IDs remain to use in the meantime.</summary>
    private const uint LastIds = int.MaxValue - (1 << 20);

    // Guarded by the gate.
    private TaskCompletionSource? _idle;
    private long _lastFinEnd; // the position in the sent bytes
    private uint _nextId;
    private int _streamCount;
    private int _streamsFromPeer;
    private TunnelError? _saidGoAway;
    private bool _receivedGoAway;
    private bool _streamsBroken;

    /// <summary>
    /// True if this side can open streams: the tunnel is up, has received no GO_AWAY and has IDs left. Sending GO_AWAY restricts only the peer.
    /// </summary>
    public bool IsOpen => Volatile.Read(ref _ending) == 0 && !Volatile.Read(ref _receivedGoAway) && Volatile.Read(ref _nextId) <= int.MaxValue;

    /// <summary>Streams that are open now, from both sides.</summary>
    public int StreamCount => Volatile.Read(ref _streamCount);

    /// <summary>
    /// Completes when no stream is open (at once if none is). A tunnel that can be resumed also waits until the peer has the ends of its streams:
    /// after a close nothing is sent again. For draining: combine with a deadline.
    /// </summary>
    public async Task WhenIdleAsync(CancellationToken cancellationToken)
    {
        Task idle;
        lock (Sender.Gate)
            idle = _streamCount == 0 ? Task.CompletedTask : (_idle ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        await idle.WaitAsync(cancellationToken);
        if (_resumable is not null)
            await _resumable.WhenAcknowledgedAsync(Volatile.Read(ref _lastFinEnd)).WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Opens a stream and waits until the peer has connected to the service. After a <see cref="StreamException"/> no data has been sent, so any
    /// request can try another upstream.
    /// </summary>
    public async ValueTask<TunnelStream> OpenAsync(StreamOpen open, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        TunnelStream? stream = null;
        try
        {
            // During an outage, the OPENs and RESETs of all requests would pile up before the data of the streams that wait.
            if (_resumable is not null && IsSilent)
                await WhenLineIsBack().WaitAsync(_options.OpenTimeout, _time, cancellationToken);
            stream = BeginOpen(open);
            await stream.Opened!.Task.WaitAsync(_options.OpenTimeout, _time, cancellationToken);
            return stream;
        }
        catch (TimeoutException e)
        {
            stream?.Close();
            var why = LineTrouble is { } trouble ? $": the line {trouble}" : "";
            throw new StreamException(StreamError.ServiceTimeout, $"the stream was not accepted within {_options.OpenTimeout.TotalSeconds:0.#} s{why}", e);
        }
        catch (OperationCanceledException)
        {
            stream?.Close();
            throw;
        }
    }

    internal void AcceptStream(TunnelStream stream)
    {
        lock (Sender.Gate)
        {
            // The stream was reset in the meantime. Its reads and writes report that.
            if (stream.InputClosed)
            {
                Answered(stream);
                return;
            }

            RequireOffered(stream);
            stream.Phase = StreamPhase.Open;
            AppendNumber(FrameType.Accept, stream.Id, stream.ReceiveWindowSize);
        }
    }

    internal void RefuseStream(TunnelStream stream, StreamError error, string message)
    {
        lock (Sender.Gate)
        {
            if (stream.InputClosed)
            {
                Answered(stream);
                return;
            }

            RequireOffered(stream);
            AppendReason(FrameType.Refuse, stream.Id, error, message);
            stream.Phase = StreamPhase.Open;
            BreakStream(stream, error, message);
        }

        stream.Received.Fail(error, message);
    }

    internal void CompleteStreamOutput(TunnelStream stream)
    {
        lock (Sender.Gate)
        {
            if (stream.OutputClosed)
                return;
            if (stream.Phase != StreamPhase.Open || !stream.Pending.IsEmpty)
                throw new InvalidOperationException("The stream was not accepted yet, or a write is pending.");
            stream.OutputClosed = true;
            Sender.AppendControl(FrameType.Data, stream.Id, [], FrameHeader.Fin);
            _lastFinEnd = Sender.Position;
            if (stream.InputClosed)
                Forget(stream);
        }
    }

    internal void SendDelivered(TunnelStream stream, long bytes)
    {
        Span<byte> payload = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(payload, bytes);
        lock (Sender.Gate)
        {
            if (stream.Phase == StreamPhase.Open && !stream.OutputClosed)
                Sender.AppendControl(FrameType.Delivered, stream.Id, payload);
        }
    }

    internal void AbortStream(TunnelStream stream, StreamError error, bool byOwner = false)
    {
        const string Message = "the stream was aborted on this side";
        lock (Sender.Gate)
        {
            if (stream.OutputClosed && stream.InputClosed)
            {
                if (byOwner)
                    Answered(stream);
                return;
            }

            AppendReason(stream.Phase == StreamPhase.Offered ? FrameType.Refuse : FrameType.Reset, stream.Id, error, "");
            if (byOwner && stream.Phase == StreamPhase.Offered)
                stream.Phase = StreamPhase.Open;
            BreakStream(stream, error, Message);
        }

        FailStream(stream, error, Message, isPeers: false);
    }

    private static void RequireOffered(TunnelStream stream)
    {
        if (stream.Phase != StreamPhase.Offered)
            throw new InvalidOperationException("The stream was answered already, or opened by this side.");
    }

    /// <summary>
    /// Releases the slot of a stream that was reset before its owner answered. The slot stays taken while the owner connects to the service, so rapid
    /// opens and resets cannot bypass the limit. The caller holds the gate.
    /// </summary>
    private void Answered(TunnelStream stream)
    {
        if (stream.Phase != StreamPhase.Offered)
            return;
        stream.Phase = StreamPhase.Open;
        _streamsFromPeer--;
    }

    /// <summary>Fails the stream's pending open and reads. The caller must not hold the gate.</summary>
    private static void FailStream(TunnelStream stream, StreamError error, string message, bool isPeers)
    {
        // Data received before a service reset or a lost tunnel stays readable. Data from a client that cancelled is discarded.
        stream.Received.Fail(error, message, isPeers && error is StreamError.ServiceReset or StreamError.TunnelLost);
        stream.Opened?.TrySetException(new StreamException(error, message));
    }

    private TunnelStream BeginOpen(StreamOpen open)
    {
        Span<byte> payload = stackalloc byte[256];
        lock (Sender.Gate)
        {
            if (!IsOpen || _streamsBroken || _nextId > int.MaxValue)
                throw new StreamException(_receivedGoAway ? StreamError.Draining : StreamError.TunnelLost, "the tunnel takes no new streams");
            var least = _options.MinWindow;
            var windows = open.HasLeastWindow ? _options with { InitialWindow = least, ModestWindow = least, MaxWindow = least } : _options;
            var stream = new TunnelStream(this, _nextId, StreamPhase.Opening, windows, _budget)
            {
                Opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            };
            _nextId += 2;
            if (_nextId >= LastIds)
                GoAway(TunnelError.None, "the tunnel runs out of stream IDs");

            Remember(stream);
            var length = MessageCodec.WriteOpen(payload, open, (uint)stream.ReceiveWindowSize);
            Sender.AppendControl(FrameType.Open, stream.Id, payload[..length]);
            return stream;
        }
    }

    /// <summary>Closes both directions without sending a frame. The caller holds the gate.</summary>
    private void BreakStream(TunnelStream stream, StreamError error, string message)
    {
        stream.Break(error, message);
        Forget(stream);
    }

    /// <summary>Breaks all streams and prevents new ones when the tunnel closes.</summary>
    private List<TunnelStream> BreakStreams(TunnelEnd end)
    {
        lock (Sender.Gate)
        {
            _streamsBroken = true;
            var streams = _streams.Values.ToList();
            foreach (var stream in streams)
                BreakStream(stream, StreamError.TunnelLost, $"the tunnel ended: {end.Message}");
            return streams;
        }
    }

    /// <summary>Adds the stream to the table. The caller holds the gate.</summary>
    private void Remember(TunnelStream stream)
    {
        _streams[stream.Id] = stream;
        _streamCount++;
        if (IsFromPeer(stream.Id))
            _streamsFromPeer++;
    }

    /// <summary>Removes the stream from the table and returns its window to the budget. The caller holds the gate.</summary>
    private void Forget(TunnelStream stream)
    {
        if (!_streams.TryRemove(stream.Id, out _))
            return;
        _budget.Return(stream.ReceiveWindowSize);
        if (IsFromPeer(stream.Id) && stream.Phase != StreamPhase.Offered)
            _streamsFromPeer--;
        if (--_streamCount == 0)
            _idle?.TrySetResult();
        if (_streamCount == 0)
            _idle = null;
    }

    private bool IsFromPeer(uint id) => ((id ^ _nextId) & 1) != 0;

    /// <summary>Queues a frame with an error code and message. The caller holds the gate.</summary>
    private void AppendReason(FrameType type, uint id, StreamError error, string message)
    {
        Span<byte> payload = stackalloc byte[MessageCodec.MaxMessage + 16];
        var length = MessageCodec.WriteReason(payload, (ushort)error, message);
        Sender.AppendControl(type, id, payload[..length]);
    }
}

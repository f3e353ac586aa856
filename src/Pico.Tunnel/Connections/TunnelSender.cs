using System.Buffers;
using System.Diagnostics;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Connections;

/// <summary>
/// A tunnel's single, batching writer. Writers copy frames into the next batch while the current one is sent, so small frames share a message.
/// Streams that do not fit queue up and take turns, one frame each. A pool thread sends large batches. The writing thread sends a small one: at once
/// if the write is isolated (<see cref="WriteSpacing"/>), else at the end of its <see cref="Burst"/> or <see cref="EventRound"/>. This class
/// owns the gate that guards all stream state.
/// </summary>
internal sealed class TunnelSender(TunnelTransport transport, TimeProvider time)
{
    private const int Headroom = TunnelTransport.Headroom;

    /// <summary>
    /// Where a batch ends: a block whose first bytes are the transport's. Gathering up to this much costs 2.6 times less CPU than a message per frame.
    /// </summary>
    private static readonly int BatchEnd = BlockPool.Large.MaxBufferSize;

    /// <summary>What data leaves free in a batch for control frames, which do not wait for their turn.</summary>
    private const int ControlReserve = 4 * 1024;

    /// <summary>Control frames beyond what a batch holds. A peer that makes more of them than it reads is flooding.</summary>
    private const int MaxOverflow = 1024 * 1024;

    /// <summary>Less room than this ends a batch, so that data is not cut into crumbs.</summary>
    private const int MinDataRoom = 512;

    /// <summary>What a writer sends itself at the most; more takes so long that another thread is worth its wake-up.</summary>
    private const int MaxHere = 16 * 1024;

    private readonly AsyncSignal _signal = new();
    private readonly WriteSpacing _spacing = new(time.TimestampFrequency);
    private readonly Queue<byte[]> _overflow = new();
    private Block? _batch;
    private int _length = Headroom;
    private int _overflowLength;
    private ulong _pong;
    private bool _hasPong;
    private SenderState _state;
    private int _joinedBy;
    private TunnelStream? _firstQueued;
    private TunnelStream? _lastQueued;
    private long _dataSent;
    private long _windowWaits;

    /// <summary>Guards this object's fields and the marked ones of every stream of the tunnel.</summary>
    public Lock Gate { get; } = new();

    /// <summary>Payload bytes of DATA taken for sending so far.</summary>
    public long DataSent => Volatile.Read(ref _dataSent);

    /// <summary>How often a stream had more to send than its window let through, so far.</summary>
    public long WindowWaits => Volatile.Read(ref _windowWaits);

    /// <summary>True when the peer does not read the answers that it causes. The tunnel has to end.</summary>
    public bool IsFlooded { get; private set; }

    /// <summary>Sends batches until <see cref="Close"/>, including all frames appended before it. Transport exceptions propagate.</summary>
    public async Task RunAsync()
    {
        var isBorrowed = false; // this runs on the thread of a writer, whose batch was sent
        while (true)
        {
            Block? batch = null;
            var length = 0;
            var leaves = false;
            lock (Gate)
            {
                if (_length == Headroom)
                {
                    if (_state == SenderState.Closing)
                        return;
                    _state = SenderState.Asleep;
                    if (isBorrowed)
                        _spacing.NoteSent(time.GetTimestamp());
                    isBorrowed = false;
                }
                else if (isBorrowed)
                {
                    isBorrowed = false;
                    leaves = true;
                }
                else
                {
                    isBorrowed = _state == SenderState.Lent;
                    if (isBorrowed)
                        _state = SenderState.Sending;
                    batch = _batch;
                    length = _length;
                    _batch = null;
                    _length = Headroom;
                    Refill();
                }
            }

            if (leaves)
            {
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                continue;
            }

            if (batch is null)
            {
                await _signal.WaitAsync();
                continue;
            }

            await transport.SendAsync(batch.Memory[..length]);
            // Not in a finally: a transport that failed may still look at the block.
            batch.Dispose();
        }
    }

    /// <summary>Takes no more frames; <see cref="RunAsync"/> returns when the last batch was sent.</summary>
    public void Close()
    {
        lock (Gate)
        {
            var waits = _state is SenderState.Asleep or SenderState.Joined;
            _state = SenderState.Closing;
            _firstQueued = _lastQueued = null;
            if (waits)
                _signal.Set(here: false);
        }
    }

    /// <summary>With the gate held: appends a control frame; it is sent before any data that is appended later.</summary>
    public void AppendControl(FrameType type, uint id, ReadOnlySpan<byte> payload, byte flags = 0)
    {
        Debug.Assert(Gate.IsHeldByCurrentThread);
        if (_state == SenderState.Closing)
            return;
        var header = new FrameHeader(type, flags, (ushort)payload.Length, id);
        var size = FrameHeader.Size + payload.Length;
        if (_overflow.Count == 0 && size <= BatchEnd - _length)
        {
            var target = Batch.Bytes.AsSpan(_length);
            header.Write(target);
            payload.CopyTo(target[FrameHeader.Size..]);
            _length += size;
        }
        else if (_overflowLength + size <= MaxOverflow)
        {
            var frame = new byte[size];
            header.Write(frame);
            payload.CopyTo(frame.AsSpan(FrameHeader.Size));
            _overflow.Enqueue(frame);
            _overflowLength += size;
        }
        else
        {
            IsFlooded = true;
        }

        Wake();
    }

    /// <summary>With the gate held: answers a ping. While there is no room only the newest is answered, so that pings cannot pile up.</summary>
    public void AppendPong(ulong stamp)
    {
        if (BatchEnd - _length < ControlReserve / 2)
        {
            _pong = stamp;
            _hasPong = true;
            return;
        }

        _hasPong = false;
        Span<byte> payload = stackalloc byte[sizeof(ulong)];
        System.Buffers.Binary.BinaryPrimitives.WriteUInt64BigEndian(payload, stamp);
        AppendControl(FrameType.Pong, 0, payload);
    }

    /// <summary>With the gate held: appends what window and room allow of the stream's pending data; what is left waits for its turn or for window.</summary>
    public void Write(TunnelStream stream)
    {
        Debug.Assert(Gate.IsHeldByCurrentThread);
        if (Append(stream))
            Wake();
    }

    /// <summary>
    /// With the gate held, as <see cref="Write"/>. True if the writer has to call <see cref="SendHere"/> when it has left the gate: nobody else is writing, so that
    /// a batch that waits for a thread to wake would gather nothing.
    /// </summary>
    public bool WriteHere(TunnelStream stream)
    {
        Debug.Assert(Gate.IsHeldByCurrentThread);
        var isAlone = _spacing.Note(stream.Id, time.GetTimestamp(), isBusy: _state != SenderState.Asleep);
        if (!Append(stream))
            return false;
        if (!isAlone || _state != SenderState.Asleep || _length > MaxHere || Burst.IsOn)
        {
            Wake();
            return false;
        }

        _state = SenderState.Lent;
        return true;
    }

    /// <summary>Without the gate: sends what <see cref="WriteHere"/> appended, on this thread as far as the transport does not wait.</summary>
    public void SendHere() => _signal.Set(here: true);

    /// <summary>Without the gate, at the end of a <see cref="Burst"/> or an <see cref="EventRound"/>: sends what was appended, on this thread as far as the transport does not wait.</summary>
    public void SendJoined()
    {
        lock (Gate)
        {
            if (_state != SenderState.Joined)
                return;
            _state = SenderState.Lent;
        }

        _signal.Set(here: true);
    }

    /// <summary>Appends what can be; true if there is something to send.</summary>
    private bool Append(TunnelStream stream)
    {
        if (_state == SenderState.Closing || stream.IsQueued)
            return false;
        if (_firstQueued is null)
        {
            while (TryAppendFrame(stream))
            {
            }
        }

        Requeue(stream);
        return _length > Headroom;
    }

    /// <summary>With the gate held: window came for a stream whose write waits.</summary>
    public void Resume(TunnelStream stream)
    {
        Write(stream);
        if (stream.Pending.IsEmpty)
            stream.CompleteWrite();
    }

    private Block Batch => _batch ??= BlockPool.Large.Rent();

    private bool HasDataRoom => _overflow.Count == 0 && BatchEnd - ControlReserve - FrameHeader.Size - _length >= MinDataRoom;

    /// <summary>Fills a new batch: control frames first, then one frame of each waiting stream in turn.</summary>
    private void Refill()
    {
        while (_overflow.TryPeek(out var frame) && frame.Length <= BatchEnd - _length)
        {
            _overflow.Dequeue();
            _overflowLength -= frame.Length;
            frame.CopyTo(Batch.Bytes.AsSpan(_length));
            _length += frame.Length;
        }

        if (_hasPong)
            AppendPong(_pong);

        while (HasDataRoom && _firstQueued is { } stream)
        {
            _firstQueued = stream.NextQueued;
            if (_firstQueued is null)
                _lastQueued = null;
            stream.NextQueued = null;
            stream.IsQueued = false;
            if (stream.Pending.IsEmpty)
                continue;
            TryAppendFrame(stream);
            Requeue(stream);
            if (stream.Pending.IsEmpty)
                stream.CompleteWrite();
        }
    }

    /// <summary>Appends one DATA frame. False when nothing is left to send, or window or room are used up.</summary>
    private bool TryAppendFrame(TunnelStream stream)
    {
        if (stream.Pending.IsEmpty || stream.SendWindow <= 0 || !HasDataRoom)
            return false;
        var room = Math.Min(FrameHeader.MaxDataSent, BatchEnd - ControlReserve - FrameHeader.Size - _length);
        var count = (int)Math.Min(stream.Pending.Length, Math.Min(stream.SendWindow, room));
        var target = Batch.Bytes.AsSpan(_length);
        new FrameHeader(FrameType.Data, 0, (ushort)count, stream.Id).Write(target);
        var data = stream.Pending.Slice(0, count);
        data.CopyTo(target[FrameHeader.Size..]);
        stream.Pending = stream.Pending.Slice(data.End);
        stream.SendWindow -= count;
        _length += FrameHeader.Size + count;
        _dataSent += count;
        stream.Traffic?.AddSent(count);
        return true;
    }

    /// <summary>A stream that waits for window is queued again when window comes; one that waits for room is queued now.</summary>
    private void Requeue(TunnelStream stream)
    {
        if (stream.IsQueued || stream.Pending.IsEmpty)
            return;
        if (stream.SendWindow <= 0)
        {
            _windowWaits++;
            return;
        }

        stream.IsQueued = true;
        if (_lastQueued is null)
            _firstQueued = stream;
        else
            _lastQueued.NextQueued = stream;
        _lastQueued = stream;
    }

    private void Wake()
    {
        var isLittle = _length <= MaxHere;
        // A thread does not rely on another one that has joined: that one may be busy for long.
        var thread = Environment.CurrentManagedThreadId;
        if (_length == Headroom || (_state == SenderState.Joined ? isLittle && thread == _joinedBy : _state != SenderState.Asleep))
            return;
        _joinedBy = thread;
        _state = isLittle && (Burst.TryJoin(this) || EventRound.TryJoin(this)) ? SenderState.Joined : SenderState.Sending;
        if (_state == SenderState.Sending)
            _signal.Set(here: false);
    }
}

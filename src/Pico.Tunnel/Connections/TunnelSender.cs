using System.Diagnostics;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Tunnel.Connections;

/// <summary>
/// A tunnel's single, batching writer. Writers copy frames into the next batch while the current one is sent, so small frames share a message.
/// Streams that do not fit queue up and take turns (TunnelSender.Turns.cs). The writing thread sends a small batch: at once if the write is isolated
/// (<see cref="WriteSpacing"/>), else at the end of its <see cref="Burst"/> or <see cref="EventRound"/>. Large batches go one in each round, or else on
/// a thread of the pool. This class owns the gate that guards all stream state.
/// </summary>
internal sealed partial class TunnelSender(TunnelTransport transport, TimeProvider time) : IThreadPoolWorkItem
{
    private const int BatchStart = TunnelTransport.BatchStart;

    /// <summary>
    /// Where a batch ends: a block whose first bytes are the transport's. Gathering up to this much costs 2.6 times less CPU than a message per frame.
    /// </summary>
    private static readonly int BatchEnd = BlockPool.Large.MaxBufferSize;

    /// <summary>What data leaves free in a batch for control frames, which do not wait for their turn.</summary>
    private const int ControlReserve = 4 * 1024;

    /// <summary>Control frames beyond what a batch holds. A peer that makes more of them than it reads is flooding.</summary>
    private const int MaxOverflow = 1024 * 1024;

    /// <summary>What a writer sends at once at the most; more takes so long that other work goes first.</summary>
    private const int MaxHere = 16 * 1024;

    private readonly AsyncSignal _signal = new();
    private readonly WriteSpacing _spacing = new(time.TimestampFrequency);
    private readonly Queue<byte[]> _overflow = new();
    private Queue<SessionLeg>? _unsentProgress;
    private Block? _batch;
    private int _length = BatchStart;
    private int _overflowLength;
    private ulong _pong;
    private bool _hasPong;
    private SenderState _state;
    private int _joinedBy;
    private int _batches;
    private long _dataWatched; // the loop's: DataSent at the last batch
    private long _taken; // the bytes of all earlier batches
    private int _sentOnBorrowedThread; // the bytes of the latest batches, if a thread that has other work sent them in a row

    /// <summary>What the loop of <see cref="RunAsync"/> does next.</summary>
    private enum Step
    {
        Send,
        ContinueWriters,
        GiveWay,
        Sleep,
        End,
    }

    /// <summary>Hears of each OPEN, ACCEPT and batch of data before it goes out.</summary>
    public SilenceWatch? Silence { get; init; }

    /// <summary>Guards this object's fields and the marked ones of every stream of the tunnel.</summary>
    public Lock Gate { get; } = new();

    /// <summary>With the gate held: how many bytes of frames were appended so far.</summary>
    public long Position => _taken + _length - BatchStart + _overflowLength;

    /// <summary>A number that changes with every batch.</summary>
    public int Batches => Volatile.Read(ref _batches);

    /// <summary>True if no batch is being sent or about to be. Only the gate keeps that so.</summary>
    public bool IsAsleep => _state == SenderState.Asleep;

    /// <summary>True when the peer does not read the answers that it causes. The tunnel has to end.</summary>
    public bool IsFlooded { get; private set; }

    /// <summary>Sends batches until <see cref="Close"/>, including all frames appended before it. Transport exceptions propagate.</summary>
    public async Task RunAsync()
    {
        while (true)
        {
            Step step;
            Block? batch;
            var (length, served) = (0, default(StreamQueue));
            lock (Gate)
                step = ChooseStep(ref served, out batch, out length);

            switch (step)
            {
                case Step.Send:
                    await SendAsync(batch!, length, served);
                    break;
                case Step.ContinueWriters:
                    Continue(served);
                    break;
                case Step.GiveWay when !EventRound.TryJoin(_signal):
                    await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                    break;
                case Step.GiveWay or Step.Sleep:
                    await _signal.WaitAsync();
                    break;
                case Step.End:
                    return;
            }
        }
    }

    /// <summary>Takes no more frames; <see cref="RunAsync"/> returns when the last batch was sent.</summary>
    public void Close()
    {
        lock (Gate)
        {
            var waits = _state is SenderState.Asleep or SenderState.Joined;
            _state = SenderState.Closing;
            _ahead = _inTurn = default;
            if (waits)
                _signal.Set(here: false);
        }
    }

    /// <summary>After <see cref="Close"/> and the end of <see cref="RunAsync"/>: gives back the batch that a failed transport has left unsent.</summary>
    public void Release()
    {
        lock (Gate)
            DetachBatch()?.Dispose();
    }

    /// <summary>With the gate held: appends a control frame; it is sent before any data that is appended later.</summary>
    public void AppendControl(FrameType type, uint id, ReadOnlySpan<byte> payload, byte flags = 0)
    {
        Debug.Assert(Gate.IsHeldByCurrentThread);
        if (_state == SenderState.Closing)
            return;
        if (type is FrameType.Open or FrameType.Accept)
            Silence?.Watch();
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

    /// <summary>
    /// With the gate held. While there is no room, each leg keeps one merged PROGRESS, so that a peer's cannot flood a link that relays them.
    /// </summary>
    public void AppendProgress(SessionLeg leg, SessionProgress progress)
    {
        var isQueued = leg.Unsent is not null;
        leg.Unsent = progress.Merge(leg.Unsent ?? default);
        if (!isQueued && HasControlRoom)
            FlushProgress(leg);
        else if (!isQueued)
            (_unsentProgress ??= new()).Enqueue(leg);
    }

    /// <summary>With the gate held: appends the PROGRESS that waits for room, if there is one. A stream's last frame must not overtake it.</summary>
    public void FlushProgress(SessionLeg? leg)
    {
        if (leg?.Unsent is not { } progress)
            return;
        leg.Unsent = null;
        Span<byte> payload = stackalloc byte[SessionCodec.MaxProgress];
        payload = payload[..SessionCodec.WriteProgress(payload, progress)];
        AppendControl(FrameType.Progress, leg.Stream.Id, payload, progress.AsksToMove ? SessionCodec.MoveFlag : default);
    }

    /// <summary>With the gate held: sends a sign of life, unless something else is about to go out.</summary>
    public void AppendUnaskedPong()
    {
        if (IsAsleep)
            AppendPong(0);
    }

    /// <summary>Without the gate: sends what <see cref="WriteHere"/> appended, on this thread as far as the transport does not wait.</summary>
    public void SendHere() => _signal.Set(here: true);

    /// <summary>Without the gate, at the end of what it has joined: sends what was appended, on this thread as far as the transport does not wait.</summary>
    public void SendJoined()
    {
        lock (Gate)
        {
            _waitsForScope = false;
            if (_state != SenderState.Joined)
                return;
            _state = SenderState.Lent;
        }

        _signal.Set(here: true);
    }

    /// <summary>Its turn in an <see cref="EventRound"/> has come.</summary>
    void IThreadPoolWorkItem.Execute() => SendJoined();

    private Block Batch => _batch ??= BlockPool.Large.Rent();

    private bool HasWork => _length > BatchStart || HasWaitingStreams || _overflow.Count > 0 || _unsentProgress is { Count: > 0 };

    private bool HasControlRoom => _overflow.Count == 0 && BatchEnd - _length >= ControlReserve / 2;

    /// <summary>With the gate held: decides the loop's next step, and takes the batch if that is to send one.</summary>
    private Step ChooseStep(ref StreamQueue served, out Block? batch, out int length)
    {
        var sent = _sentOnBorrowedThread;
        (batch, length, _sentOnBorrowedThread) = (null, 0, 0);
        // A new line begins with small batches. With only one in each round, a busy thread would never find out that it carries more.
        var hasRoundLeft = EventRound.IsOn && HasWaitingStreams && sent < BatchEnd / 2;
        if (sent > 0 && HasWork && !hasRoundLeft)
            return Step.GiveWay;

        batch = TakeBatch(ref served, out length);
        if (batch is not null)
        {
            transport.WaitingStreams = _ahead.Count + _inTurn.Count;
            if (_state == SenderState.Lent || EventRound.IsOn)
                _sentOnBorrowedThread = sent + length;
            if (_state == SenderState.Lent)
                _state = SenderState.Sending;
            return Step.Send;
        }

        if (!served.IsEmpty)
            return Step.ContinueWriters;
        if (_state == SenderState.Closing)
            return Step.End;
        _state = SenderState.Asleep;
        if (sent > 0)
            _spacing.NoteSent(time.GetTimestamp());
        return Step.Sleep;
    }

    /// <summary>
    /// Fills the batch at the last moment, and takes it. Streams whose write it ends go into <paramref name="served"/>.
    /// Null if it is empty, or if their writers are to add more first.
    /// </summary>
    private Block? TakeBatch(ref StreamQueue served, out int length)
    {
        FollowPath();
        Refill(ref served);
        length = _length;
        _isToppingUp = !served.IsEmpty && !IsThin && _dataEnd - length >= MinTopUp;
        if (length == BatchStart || _isToppingUp)
            return null;
        _batches++;
        EndDataAfter(BatchStart);
        return DetachBatch();
    }

    private Block? DetachBatch()
    {
        var batch = _batch;
        _taken += _length - BatchStart;
        (_batch, _length) = (null, BatchStart);
        return batch;
    }

    private ValueTask SendAsync(Block batch, int length, StreamQueue served)
    {
        if (DataSent is var sent && sent != _dataWatched)
        {
            _dataWatched = sent;
            Silence?.Watch();
        }

        var sending = transport.SendBatchAsync(batch, length);
        Continue(served);
        return sending;
    }

    /// <summary>Without the gate. The writers go on here: on the pool each of their pieces would wake a thread, and pass to another core.</summary>
    private static void Continue(StreamQueue served)
    {
        while (served.TryDequeue(out var stream))
            stream.CompleteWrite();
    }

    /// <summary>Fills the next batch: control frames first, then data.</summary>
    private void Refill(ref StreamQueue served)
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
        while (HasControlRoom && _unsentProgress?.TryDequeue(out var leg) == true)
            FlushProgress(leg);
        if (HasWaitingStreams)
            TakeTurns(ref served);
    }

    private void Wake()
    {
        var isLittle = _length <= MaxHere && !HasWaitingStreams;
        // A thread does not rely on another one that has joined: that one may be busy for long.
        var thread = Environment.CurrentManagedThreadId;
        var staysJoined = thread == _joinedBy && (isLittle || EventRound.IsOn);
        if (!HasWork || (_state == SenderState.Joined ? staysJoined : _state != SenderState.Asleep))
            return;
        _joinedBy = thread;
        _state = (isLittle && Burst.TryJoin(this)) || EventRound.TryJoin(this) ? SenderState.Joined : SenderState.Sending;
        if (_state == SenderState.Sending)
            _signal.Set(here: false);
    }
}

using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Connections;

namespace Pico.Tunnel.Resuming;

/// <summary>
/// Two writers share the connection, one at a time. (1) The tunnel's sender adds a batch to the replay log and writes it.
/// (2) The pump writes the replay after a resume, standalone acknowledgements, probes, and the final record.
/// No acknowledgement timer is needed, because every record carries an acknowledgement, and a quiet peer is soon probed or pinged.
/// </summary>
internal sealed partial class ResumableTransport
{
    private const int HeaderStart = BatchStart - RecordHeader.Size;

    /// <summary>
    /// While disconnected, the replay log accepts this many unsent bytes, which frees the blocks of small batches. More would delay traffic after the resume.
    /// </summary>
    private const int MaxUnwritten = 16 * 1024;

    // Guarded by _lock.
    private readonly ReplayLog _log = new(budget);
    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "Its writer disposes of it.")]
    private TunnelTransport? _writing;
    private AsyncSignal? _waitingSender;
    private long _written;      // the next position to write on the current connection
    private long _acknowledged; // the bytes that the peer has confirmed
    private long _askedAt;      // the end of the last record that requested an acknowledgement
    private long? _askTime;     // when that record was sent; null unless it had new bytes
    private long _awaited;      // the highest position whose acknowledgement a caller awaits
    private (long Acknowledged, int Resumes, long Since)? _stall;
    private volatile bool _isAsked; // an acknowledgement is due before the next read, unless a batch carries it first
    private bool _isAnswerDue;
    private bool _isProbeDue;
    private bool _isPumping;
    private bool _isEndDue;
    private bool _hasSentEnd;

    private bool NeedsPump => _current is not null && _writing is null && !_hasSentEnd && (_written < _log.End || IsHeaderDue);

    private bool IsHeaderDue => _isAnswerDue || _isProbeDue || _isEndDue || IsAskDue;

    private bool IsAskDue => _awaited > Math.Max(_acknowledged, _askedAt) && _written >= _awaited;

    /// <summary>
    /// Returns how long acknowledgements on this connection have stalled. Call it periodically, because only these calls sample the progress.
    /// A small backlog is ignored, because its acknowledgement may be queued behind the peer's data in a proxy.
    /// </summary>
    public TimeSpan PollStall()
    {
        lock (_lock)
        {
            if (_current is null || _written - _acknowledged <= ReplayBudget.LeastShare)
                _stall = null;
            else if (_stall?.Acknowledged != _acknowledged || _stall.Value.Resumes != _resumes)
                _stall = (_acknowledged, _resumes, time.GetTimestamp());
            return _stall is { } stall ? time.GetElapsedTime(stall.Since) : TimeSpan.Zero;
        }
    }

    /// <summary>Requests an immediate acknowledgement. Unlike PING and PONG, the probe and its answer need not be kept for replay.</summary>
    public void Probe() => SendHeader(isProbe: true);

    /// <summary>Schedules an empty record as a keep-alive before the next read. Unlike a PONG, it needs no space in the replay log. Read loop only.</summary>
    public void AnswerUnasked() => _isAsked = true;

    /// <summary>Completes when the peer has the bytes up to <paramref name="position"/>, or the tunnel ends.</summary>
    public Task WhenAcknowledgedAsync(long position)
    {
        lock (_lock)
            AskFor(position);
        return UntilAsync(() => _acknowledged >= position || _isLast);
    }

    /// <inheritdoc/>
    public override ValueTask SendAsync(Memory<byte> batch)
    {
        var block = BlockPool.Large.Rent();
        batch[Headroom..].CopyTo(block.Memory[BatchStart..]);
        return SendBatchAsync(block, BatchStart + batch.Length - Headroom);
    }

    /// <inheritdoc/>
    public override async ValueTask CloseAsync(TimeSpan deadline)
    {
        lock (_lock)
        {
            (_isLast, _isEndDue) = (true, true);
            Proceed();
        }

        var sent = UntilAsync(() => _current is null || (_hasSentEnd && _writing is null));
        await sent.WaitAsync(deadline, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (sent.IsCompleted && _current is { } connection)
            await connection.CloseAsync(deadline);
    }

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    internal override async ValueTask SendBatchAsync(Block batch, int end) // 1
    {
        var isKept = false;
        try
        {
            TunnelTransport? connection;
            while (TryLog(batch, end, out connection, out isKept) is { } change)
                await change.WaitAsync();
            if (connection is not null)
                await WriteAsync(connection, batch, end, isKept);
        }
        finally
        {
            if (!isKept)
                batch.Dispose();
        }
    }

    /// <summary>
    /// Adds the batch to the replay log and returns null, or returns a signal to await before retrying.
    /// After success, the caller writes the batch to <paramref name="connection"/>, if any.
    /// </summary>
    private AsyncSignal? TryLog(Block batch, int end, out TunnelTransport? connection, out bool isKept)
    {
        lock (_lock)
        {
            (connection, isKept) = (_current, false);
            var length = end - BatchStart;
            var mayGo = connection is null ? _log.End - _written + length <= MaxUnwritten : _writing is null && _written == _log.End;
            if ((connection is null && _isLast) || (_records.HasEnded && !_log.HasRoom))
                throw new IOException("the tunnel has no connection");
            _log.WaitingStreams = WaitingStreams;
            var hasRoom = _log.HasRoom;
            if (!hasRoom)
                AskFor(_log.End); // other tunnels may have used up the budget since the last write, so request an acknowledgement to free memory
            if (!mayGo || !hasRoom)
                return _waitingSender = new AsyncSignal();

            isKept = _log.Add(batch, BatchStart, end);
            if (connection is null)
                return null;
            BeginWrite(connection, batch, length);
            if (length > 0 && _askedAt == _written)
                _askTime = time.GetTimestamp();
            return null;
        }
    }

    /// <summary>Requests an immediate acknowledgement of <paramref name="position"/>, unless already requested. The caller holds the lock.</summary>
    private void AskFor(long position)
    {
        _awaited = Math.Max(_awaited, position);
        Proceed();
    }

    /// <summary>
    /// Writes the record header for the replay log's next <paramref name="length"/> bytes, which are in <paramref name="block"/>. The caller holds the lock.
    /// </summary>
    private void BeginWrite(TunnelTransport connection, Block block, int length)
    {
        var position = _written;
        _written += length;
        var flags = _isProbeDue ? RecordHeader.Acknowledge : default;
        var needsRoom = !_log.HasRoom || (_log.IsFilling && _askedAt <= _acknowledged);
        if (IsAskDue || (length > 0 && needsRoom))
            (flags, _askedAt, _askTime) = (RecordHeader.Acknowledge, _written, null);
        if (_isEndDue && _written == _log.End)
            (flags, _hasSentEnd) = (RecordHeader.End, true);
        (_writing, _isAsked, _isAnswerDue, _isProbeDue) = (connection, false, false, false);
        new RecordHeader(flags, length, unchecked((uint)position), unchecked((uint)_records.Received)).Write(block.Bytes.AsSpan(HeaderStart));
    }

    /// <summary>Writes one record. A failure only drops the connection, because the replay log keeps the bytes for the next connection.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask WriteAsync(TunnelTransport connection, Block block, int end, bool isKept)
    {
        var plain = MemoryMarshal.Read<uint>(block.Bytes.AsSpan(HeaderStart));
        try
        {
            await connection.SendAsync(block.Memory[(HeaderStart - Headroom)..end]);
        }
        catch (Exception failure)
        {
            Drop(connection, failure);
        }

        bool isUnused;
        lock (_lock)
        {
            // A WebSocket may have masked the block in place. XOR with the original header recovers the mask.
            if (isKept)
                block.Entry.Mask = plain ^ MemoryMarshal.Read<uint>(block.Bytes.AsSpan(HeaderStart));
            _writing = null;
            isUnused = IsUnused(connection);
            Proceed();
        }

        if (isUnused)
            Release(connection);
    }

    /// <summary>Trims the replay log, starts <c>PumpAsync</c> if needed, and wakes waiters. Call it under the lock after each state change.</summary>
    private void Proceed()
    {
        // Never trim during a write. A premature acknowledgement would free the block being sent, and could leak another tunnel's data.
        if (_writing is null)
            _log.Trim(_acknowledged);
        _written = Math.Max(_written, _acknowledged);
        if (NeedsPump && !_isPumping)
        {
            _isPumping = true;
            ThreadPool.UnsafeQueueUserWorkItem(static transport => transport.StartPump(), this, preferLocal: false);
        }

        if (_waitingSender is { } sender && !EventRound.TryJoin(sender))
            sender.Set(here: false);
        _changed?.SetResult();
        (_waitingSender, _changed) = (null, null);
    }

    /// <summary>Writes an empty record, inline if nothing else is pending, so that a busy thread pool does not make this side seem silent.</summary>
    private void SendHeader(bool isProbe)
    {
        bool pumpsHere;
        lock (_lock)
        {
            _isProbeDue |= isProbe;
            _isAnswerDue |= _isAsked;
            pumpsHere = NeedsPump && !_isPumping && _written == _log.End;
            _isPumping |= pumpsHere;
            Proceed();
        }

        if (pumpsHere)
            StartPump();
    }

    private void StartPump() => Own(PumpAsync(), "sending a tunnel's data again");

    private async Task PumpAsync() // 2
    {
        if (TryRentForPump() is not { } block)
            return;
        while (TryBeginPumping(block, out var end) is { } connection)
            await WriteAsync(connection, block, end, isKept: false);
        block.Dispose();
    }

    /// <summary>Without memory, the connection is dropped as after a failed write. The next connection starts the pump again.</summary>
    private Block? TryRentForPump()
    {
        try
        {
            return BlockPool.Medium.Rent();
        }
        catch (OutOfMemoryException failure)
        {
            TunnelTransport? connection;
            lock (_lock)
                (connection, _isPumping) = (_current, false);
            Drop(connection, failure);
            return null;
        }
    }

    private TunnelTransport? TryBeginPumping(Block block, out int end)
    {
        lock (_lock)
        {
            end = BatchStart;
            _isPumping = NeedsPump;
            if (!_isPumping)
                return null;
            var most = Math.Min(block.Bytes.Length - BatchStart, Line?.Allowance ?? int.MaxValue);
            var length = _log.Read(_written, block.Bytes.AsSpan(BatchStart, most));
            end += length;
            BeginWrite(_current!, block, length);
            return _current;
        }
    }
}

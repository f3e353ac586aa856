using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Connections;

namespace Pico.Tunnel.Resuming;

/// <summary>
/// Two writers share the connection, one at a time. (1) The tunnel's sender puts a batch into the log and writes it; its header acknowledges for free.
/// (2) The pump writes what the sender does not: the log after a resume, an answer that found no batch, a probe, and the end.
/// No timer acknowledges. Every record does, and a peer that sends none is soon probed or pinged.
/// </summary>
internal sealed partial class ResumableTransport
{
    private const int HeaderStart = BatchStart - RecordHeader.Size;

    /// <summary>Without a connection the log takes small batches up to this, which frees their blocks. More would be in the way after the resume.</summary>
    private const int MaxUnwritten = 16 * 1024;

    // Guarded by _lock.
    private readonly ReplayLog _log = new(budget);
    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "Its writer disposes of it.")]
    private TunnelTransport? _writing;
    private AsyncSignal? _waitingSender;
    private long _written;      // where the current connection goes on
    private long _acknowledged; // what the peer has
    private long _askedAt;      // the end of the last record that asked for an answer
    private long? _askTime;     // when that was, if its bytes were new
    private long _awaited;      // somebody waits until the peer has this much
    private (long Acknowledged, int Resumes, long Since)? _stall;
    private volatile bool _isAsked; // the answer is due at the next read, unless a batch has given it by then
    private bool _isAnswerDue;
    private bool _isProbeDue;
    private bool _isPumping;
    private bool _isEndDue;
    private bool _hasSentEnd;

    private bool NeedsPump => _current is not null && _writing is null && !_hasSentEnd && (_written < _log.End || IsHeaderDue);

    private bool IsHeaderDue => _isAnswerDue || _isProbeDue || _isEndDue || IsAskDue;

    private bool IsAskDue => _awaited > Math.Max(_acknowledged, _askedAt) && _written >= _awaited;

    /// <summary>
    /// To be asked now and then. How long the peer has acknowledged nothing of what this connection has written, as far as the calls show.
    /// A few bytes do not count: their acknowledgement may wait behind the peer's data in a proxy.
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

    /// <summary>Makes the peer answer at once. Unlike a PING and its PONG, neither of these two records has to be kept and acknowledged.</summary>
    public void Probe() => SendHeader(isProbe: true);

    /// <summary>On the reader: sends a sign of life before the next read. Unlike a PONG, it does not wait for room in the log.</summary>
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

    /// <summary>Null if the log has the batch; it is to be written now if there is a <paramref name="connection"/>. Else what to wait for.</summary>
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
                AskFor(_log.End); // other tunnels may have taken the room since the last write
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

    /// <summary>With the lock held: has the peer acknowledge <paramref name="position"/> at once, unless it was asked already.</summary>
    private void AskFor(long position)
    {
        _awaited = Math.Max(_awaited, position);
        Proceed();
    }

    /// <summary>With the lock held: the next <paramref name="length"/> bytes of the log lie in <paramref name="block"/>. Writes their header.</summary>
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

    /// <summary>Never throws: the log has the bytes, and the next connection gets them.</summary>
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
            // A WebSocket has masked the block in place. The header shows with what.
            if (isKept)
                block.Entry.Mask = plain ^ MemoryMarshal.Read<uint>(block.Bytes.AsSpan(HeaderStart));
            _writing = null;
            isUnused = IsUnused(connection);
            Proceed();
        }

        if (isUnused)
            _ = ReleaseAsync(connection);
    }

    /// <summary>With the lock held, after each change: trims the log, starts the pump, and wakes whoever waits.</summary>
    private void Proceed()
    {
        // Not during a write: a peer that acknowledges too early must not get a block that another tunnel has filled meanwhile.
        if (_writing is null)
            _log.Trim(_acknowledged);
        _written = Math.Max(_written, _acknowledged);
        if (NeedsPump && !_isPumping)
        {
            _isPumping = true;
            ThreadPool.UnsafeQueueUserWorkItem(static transport => _ = transport.PumpAsync(), this, preferLocal: false);
        }

        if (_waitingSender is { } sender && !EventRound.TryJoin(sender))
            sender.Set(here: false);
        _changed?.SetResult();
        (_waitingSender, _changed) = (null, null);
    }

    /// <summary>Writes a record without bytes, on this thread if nothing else waits. So a busy pool does not look like silence.</summary>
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
            _ = PumpAsync();
    }

    private async Task PumpAsync() // 2
    {
        var block = BlockPool.Medium.Rent();
        while (TryBeginPumping(block, out var end) is { } connection)
            await WriteAsync(connection, block, end, isKept: false);
        block.Dispose();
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

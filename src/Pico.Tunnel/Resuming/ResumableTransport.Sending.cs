using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Connections;

namespace Pico.Tunnel.Resuming;

/// <summary>
/// Two writers share the connection, one at a time. (1) The tunnel's sender puts a batch into the log and writes it; its header acknowledges for free.
/// (2) The pump writes what the sender does not: the log after a resume, an acknowledgement that found no batch, a probe, and the end.
/// </summary>
internal sealed partial class ResumableTransport
{
    private const int HeaderStart = BatchStart - RecordHeader.Size;

    /// <summary>Without a connection the log takes small batches up to this, which frees their blocks. More would be in the way after the resume.</summary>
    private const int MaxUnwritten = 16 * 1024;

    private static readonly TimeSpan AnswerDelay = TimeSpan.FromMilliseconds(200) - SharedTicks.Step;

    // Guarded by _lock.
    private readonly ReplayLog _log = new(budget);
    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "Its writer disposes of it.")]
    private TunnelTransport? _writing;
    private ITimer? _answerTimer;
    private long _written;      // where the current connection goes on
    private long _acknowledged; // what the peer has
    private long _askedAt;      // the end of the last record that asked for an answer
    private long? _askTime;     // when that was, if its bytes were new
    private long _awaited;      // somebody waits until the peer has this much
    private long _answered;     // what the peer was told that this side has
    private long _timedAt;      // what had come when the timer was set
    private (long Acknowledged, int Resumes, long Since)? _stall;
    private bool _isAnswerDue;
    private bool _isAnswerTimed;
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
    public void Probe()
    {
        bool pumpsHere;
        lock (_lock)
        {
            _isProbeDue = true;
            pumpsHere = TryTakePumpForHeader();
            Proceed();
        }

        if (pumpsHere)
            _ = PumpAsync();
    }

    /// <summary>Completes when the peer has the bytes up to <paramref name="position"/>, or the tunnel ends.</summary>
    public Task WhenAcknowledgedAsync(long position)
    {
        lock (_lock)
        {
            _awaited = Math.Max(_awaited, position);
            Proceed();
        }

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
        TunnelTransport? connection;
        bool isKept;
        while (TryLog(batch, end, out connection, out isKept) is { } change)
            await change;
        if (connection is not null)
            await WriteAsync(connection, batch, end, isKept);
        if (!isKept)
            batch.Dispose();
    }

    /// <summary>Null if the log has the batch; it is to be written now if there is a <paramref name="connection"/>. Else what to wait for.</summary>
    private Task? TryLog(Block batch, int end, out TunnelTransport? connection, out bool isKept)
    {
        lock (_lock)
        {
            (connection, isKept) = (_current, false);
            var length = end - BatchStart;
            var mayGo = connection is null ? _log.End - _written + length <= MaxUnwritten : _writing is null && _written == _log.End;
            if ((connection is null && _isLast) || (_records.HasEnded && !_log.HasRoom))
                throw new IOException("the tunnel has no connection");
            if (!mayGo || !_log.HasRoom)
                return NextChange();

            isKept = _log.Add(batch, BatchStart, end);
            if (connection is null)
                return null;
            BeginWrite(connection, batch, length);
            if (length > 0 && _askedAt == _written)
                _askTime = time.GetTimestamp();
            return null;
        }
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
        (_writing, _answered, _isAnswerDue, _isProbeDue) = (connection, _records.Received, false, false);
        new RecordHeader(flags, length, unchecked((uint)position), unchecked((uint)_answered)).Write(block.Bytes.AsSpan(HeaderStart));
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
        catch (Exception)
        {
            Drop(connection);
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

        _changed?.SetResult();
        _changed = null;
    }

    /// <summary>
    /// With the lock held: true if only a header is to be written, and the caller has to start the pump after the lock.
    /// So a probe and its answer wake no thread, and a busy pool does not look like silence.
    /// </summary>
    private bool TryTakePumpForHeader()
    {
        if (_isPumping || !NeedsPump || _written < _log.End)
            return false;
        _isPumping = true;
        return true;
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

    /// <summary>With the lock held, when something was received.</summary>
    private void ScheduleAnswer()
    {
        _isAnswerDue |= _records.IsAnswerDue;
        if (_isAnswerTimed || _answered == _records.Received)
            return;
        (_isAnswerTimed, _timedAt) = (true, _records.Received);
        var delay = SharedTicks.After(AnswerDelay, time);
        if (_answerTimer is null)
            _answerTimer = time.CreateTimer(static state => ((ResumableTransport)state!).OnAnswerTime(), this, delay, Timeout.InfiniteTimeSpan);
        else
            _answerTimer.Change(delay, Timeout.InfiniteTimeSpan);
    }

    private void OnAnswerTime()
    {
        lock (_lock)
        {
            _isAnswerTimed = false;
            _isAnswerDue |= _answered != _records.Received;
            Proceed();
            if (_timedAt != _records.Received)
                return;
            // Only a busy tunnel keeps its timer.
            _answerTimer?.Dispose();
            _answerTimer = null;
        }
    }
}

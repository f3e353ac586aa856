using System.Diagnostics.CodeAnalysis;
using Pico.Tunnel.Lines;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Resuming;

/// <summary>
/// One byte stream over a row of connections (docs/protocol.md, section 7). The tunnel above it notices nothing but a pause.
/// <code>
///   connected ──fails, or Drop──▶ without a connection ──Attach──▶ connected: both sides send again what was not acknowledged
///       └──Attach: the newer one wins──▶ connected          └──StopResuming──▶ over
/// </code>
/// This part has the connections and the receiving; ResumableTransport.Sending.cs has the rest. The reader never waits for the sender.
/// A connection is disposed of when it is neither the current one, nor read, nor written.
/// </summary>
internal sealed partial class ResumableTransport(TunnelTransport first, ReplayBudget budget, TimeProvider time) : TunnelTransport
{
    /// <summary>After so many connections that delivered nothing, something on the way does not let these bytes pass.</summary>
    public const int MaxFruitless = 20;

    // Guarded by _lock, which is never held while a connection is called.
    private readonly Lock _lock = new();
    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "ReleaseAsync disposes of it.")]
    private volatile TunnelTransport? _current = first;
    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "ReleaseAsync disposes of it.")]
    private TunnelTransport? _reading = first; // only the reader changes it
    private TaskCompletionSource? _changed;
    private string _address = first.RemoteAddress;
    private RecordReader _records;
    private bool _isLast;
    private int _resumes;
    private int _resumesTaken;
    private int _fruitless;
    private long _acknowledgedAtBreak;

    private int _unwrapped; // the reader's: bytes that the connection has unwrapped, and that were not looked at
    private bool _hasSignOfLife; // the reader's
    private volatile Exception? _sendFailure;

    /// <inheritdoc/>
    public override string RemoteAddress => _address;

    /// <inheritdoc/>
    public override ILine? Line => _current?.Line;

    /// <inheritdoc/>
    public override bool HasUnread => _current is { HasUnread: true };

    /// <inheritdoc/>
    public override string? CloseReason => _reading?.CloseReason;

    /// <summary>True while there is no connection.</summary>
    public bool IsDetached => _current is null;

    /// <summary>On the reader: true once the peer has ended the tunnel.</summary>
    public bool HasPeerEnded => _records.HasEnded;

    /// <summary>On the reader: true if <see cref="MaxFruitless"/> connections in a row have delivered nothing.</summary>
    public bool IsFruitless => _fruitless >= MaxFruitless;

    /// <summary>On the reader: true if it has taken a connection after the first, and nothing has come on that. The peer may never have used it.</summary>
    public bool WasAbandoned { get; private set; }

    /// <summary>Why a write failed, if that has ended the last connection. The reader then sees only this side's own abort.</summary>
    public Exception? SendFailure => _sendFailure;

    /// <summary>How many connections there were after the first.</summary>
    public int Resumes => Volatile.Read(ref _resumes);

    /// <summary>How many of the tunnel's bytes have come.</summary>
    public long Received
    {
        get
        {
            lock (_lock)
                return _records.Received;
        }
    }

    /// <summary>How many of this side's bytes the peer has confirmed.</summary>
    public long Acknowledged => Volatile.Read(ref _acknowledged);

    /// <summary>True if another connection is welcome from a peer that has received <paramref name="peerReceived"/> bytes.</summary>
    public bool CanAttach(long peerReceived)
    {
        lock (_lock)
            return !_isLast && peerReceived <= _log.End;
    }

    /// <summary>
    /// Goes on over <paramref name="connection"/>, and owns it then. An older connection may have acknowledged more than <paramref name="peerReceived"/>.
    /// False unless <see cref="CanAttach"/>.
    /// </summary>
    public bool TryAttach(TunnelTransport connection, long peerReceived)
    {
        TunnelTransport? older;
        bool isUnused;
        lock (_lock)
        {
            if (!CanAttach(peerReceived))
                return false;
            (older, _current, _address) = (_current, connection, connection.RemoteAddress);
            isUnused = IsUnused(older);
            _resumes++;
            _written = _acknowledged = Math.Max(_acknowledged, peerReceived);
            (_askedAt, _askTime, _isAnswerDue, _sendFailure) = (0, null, true, null);
            _log.ForgetRoundTrip();
            Proceed();
        }

        Abandon(older, isUnused);
        return true;
    }

    /// <summary>Gives up the current connection, which is silent. False if no other may follow.</summary>
    public bool TryDropCurrent()
    {
        Drop(_current);
        return !Volatile.Read(ref _isLast);
    }

    /// <summary>No other connection follows. With <paramref name="onlyIfDetached"/>, one that has just come still counts.</summary>
    public void StopResuming(bool onlyIfDetached = false)
    {
        lock (_lock)
        {
            _isLast |= !onlyIfDetached || _current is null;
            Proceed();
        }
    }

    /// <summary>The reader has seen the end of its connection. False if no other may follow.</summary>
    public bool LeaveConnection()
    {
        // A peer that has ended the tunnel waits for this side's close.
        if (_records.HasEnded)
            return false;
        var connection = _reading;
        Drop(connection);
        bool mayResume, isUnused;
        lock (_lock)
        {
            (_reading, _unwrapped) = (null, 0);
            isUnused = IsUnused(connection);
            _records.Restart();
            _fruitless = _acknowledged == _acknowledgedAtBreak && _acknowledged < _log.End ? _fruitless + 1 : 0;
            _acknowledgedAtBreak = _acknowledged;
            mayResume = (!_isLast || _current is not null) && !IsFruitless;
        }

        if (isUnused)
            _ = ReleaseAsync(connection);
        if (!mayResume)
            Abort(); // without a reader no acknowledgement would come
        return mayResume;
    }

    /// <summary>
    /// The reader goes on if a connection has come since its last one. That may have failed already: the reader then finds its end, and so reports every break.
    /// </summary>
    public bool TryTakeConnection()
    {
        lock (_lock)
        {
            var isNew = _resumes != _resumesTaken;
            (_reading, _resumesTaken, WasAbandoned) = (_current, _resumes, isNew);
            return isNew;
        }
    }

    /// <summary>The reader waits for the next connection. False after <see cref="StopResuming"/>.</summary>
    public async Task<bool> TakeConnectionAsync()
    {
        await UntilAsync(() => _isLast || _resumes != _resumesTaken);
        return TryTakeConnection();
    }

    /// <summary>On the reader: true if a record without new bytes has come since the last call. It shows that the peer is alive, as a frame does.</summary>
    public bool TakeSignOfLife()
    {
        (var hasCome, _hasSignOfLife) = (_hasSignOfLife, false);
        return hasCome;
    }

    /// <inheritdoc/>
    public override ValueTask<int> ReceiveAsync(Memory<byte> buffer)
    {
        if (_isAsked)
            SendHeader(isProbe: false);
        return _reading?.ReceiveAsync(buffer) ?? ValueTask.FromResult(0);
    }

    /// <inheritdoc/>
    public override void EndReceiving() => _reading?.EndReceiving();

    /// <inheritdoc/>
    public override bool TryUnwrap(Span<byte> received, out int skip, out int payload)
    {
        (skip, payload) = (0, 0);
        if (_unwrapped == 0 && !_reading!.TryUnwrap(received, out skip, out _unwrapped))
            return false;
        if (_unwrapped == 0)
            return true;
        lock (_lock)
        {
            _records.Read(received.Slice(skip, _unwrapped), out var framing, out payload);
            _unwrapped -= framing + payload;
            _hasSignOfLife |= payload == 0;
            WasAbandoned = false;
            skip += framing;
            _isLast |= _records.HasEnded;
            var acknowledged = RecordHeader.Widen(_records.Acknowledged, _acknowledged);
            if (acknowledged > _log.End)
                throw new TunnelException(TunnelError.ProtocolError, $"the peer acknowledges {acknowledged} bytes, but only {_log.End} were sent");
            _acknowledged = Math.Max(_acknowledged, acknowledged);
            if (_askTime is { } asked && _acknowledged >= _askedAt)
            {
                _log.RecordRoundTrip(time.GetElapsedTime(asked));
                _askTime = null;
            }

            _isAsked |= _records.IsAnswerDue;
            Proceed();
        }

        return true;
    }

    /// <inheritdoc/>
    public override void Abort()
    {
        StopResuming();
        Drop(_current);
    }

    /// <summary>Call it when the reader and the sender have ended.</summary>
    public override async ValueTask DisposeAsync()
    {
        Abort();
        TunnelTransport? connection;
        lock (_lock)
        {
            (connection, _reading) = (_reading, null);
            connection = IsUnused(connection) ? connection : null;
            _log.Trim(long.MaxValue);
        }

        await ReleaseAsync(connection);
    }

    private static void Abandon(TunnelTransport? connection, bool isUnused)
    {
        connection?.Abort(); // its reader and its writer fail, and let go of it
        if (isUnused)
            _ = ReleaseAsync(connection);
    }

    private static async Task ReleaseAsync(TunnelTransport? connection)
    {
        if (connection is not null)
            await connection.DisposeAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Drop(TunnelTransport? connection, Exception? sendFailure = null)
    {
        bool isUnused;
        lock (_lock)
        {
            if (connection != _current)
                return;
            (_current, _sendFailure) = (null, sendFailure ?? _sendFailure);
            isUnused = IsUnused(connection);
            Proceed();
        }

        Abandon(connection, isUnused);
    }

    /// <summary>With the lock held.</summary>
    private bool IsUnused(TunnelTransport? connection) => connection != _current && connection != _reading && connection != _writing;

    /// <summary>Completes when <paramref name="condition"/> holds. It is asked with the lock held, after each <see cref="Proceed"/>.</summary>
    private async Task UntilAsync(Func<bool> condition)
    {
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                if (condition())
                    return;
                changed = (_changed ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await changed;
        }
    }
}

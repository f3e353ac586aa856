using System.Diagnostics.CodeAnalysis;
using Pico.Core.Tasks;
using Pico.Tunnel.NetworkPaths;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Resuming;

/// <summary>
/// One byte stream over successive connections (docs/contributing/protocol.md, section 7). The tunnel above it notices nothing but a pause.
/// <code>
///   connected ──fails, or Drop──▶ without a connection ──Attach──▶ connected: both sides send again what was not acknowledged
///       └──Attach: the newer one wins──▶ connected          └──StopResuming──▶ over
/// </code>
/// This part has the connections and the receiving; ResumableTransport.Sending.cs has the rest. The reader never waits for the sender.
/// A connection is disposed of when it is neither the current one, nor read, nor written.
/// </summary>
internal sealed partial class ResumableTransport(TunnelTransport first, ReplayBudget budget, TimeProvider time) : TunnelTransport
{
    /// <summary>Resuming stops after this many consecutive connections delivered none of the pending bytes, because the path evidently blocks them.</summary>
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

    private int _unwrapped; // reader only: bytes that the connection has unwrapped, not yet parsed as records
    private bool _hasSignOfLife; // reader only
    private volatile Exception? _sendFailure;

    /// <inheritdoc/>
    public override string RemoteAddress => _address;

    /// <inheritdoc/>
    public override INetworkPath? Line => _current?.Line;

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

    /// <summary>True if nothing has arrived on the connection of the latest resume, so the peer may never have used it. Read loop only.</summary>
    public bool WasAbandoned { get; private set; }

    /// <summary>Why a write failed, if that has ended the last connection. The reader then sees only this side's own abort.</summary>
    public Exception? SendFailure => _sendFailure;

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
    /// Switches to <paramref name="connection"/> and takes ownership of it. Returns false unless <see cref="CanAttach"/> holds.
    /// <paramref name="peerReceived"/> may be stale, because the peer can have acknowledged more on an older connection.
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

    /// <summary>Drops the current, silent connection. Returns false if the tunnel cannot resume.</summary>
    public bool TryDropCurrent()
    {
        Drop(_current);
        return !Volatile.Read(ref _isLast);
    }

    /// <summary>Forbids further resumes. With <paramref name="onlyIfDetached"/>, it does so only if no connection is attached.</summary>
    public void StopResuming(bool onlyIfDetached = false)
    {
        lock (_lock)
        {
            _isLast |= !onlyIfDetached || _current is null;
            Proceed();
        }
    }

    /// <summary>Called by the reader when its connection has ended. Returns false if the tunnel cannot resume.</summary>
    public bool LeaveConnection()
    {
        // A peer that has ended the tunnel waits for this side's close, so do not drop the connection.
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
            Release(connection);
        if (!mayResume)
            Abort(); // without a reader, the sender would wait for acknowledgements in vain
        return mayResume;
    }

    /// <summary>
    /// Moves the reader to a newly attached connection, or returns false if there is none.
    /// If that connection has already failed, the reader sees EOF and reports that break too.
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

        if (connection is not null)
            await ReleaseAsync(connection);
    }

    private static void Abandon(TunnelTransport? connection, bool isUnused)
    {
        connection?.Abort(); // its reader and its writer fail, and let go of it
        if (isUnused)
            Release(connection);
    }

    private static void Release(TunnelTransport? connection)
    {
        if (connection is not null)
            BackgroundTask.Watch(ReleaseAsync(connection), "closing a tunnel's connection");
    }

    private static async Task ReleaseAsync(TunnelTransport connection)
    {
        // A broken connection can fail to close.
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

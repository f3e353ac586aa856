using System.Net.Sockets;

namespace Pico.Tunnel.Transports;

/// <summary>
/// Detects three failures of a TCP connection that neither a read, a write nor <see cref="TcpKeepAlive"/> reports in time:
/// (1) The peer's host dies with data in flight. Keep-alive is inactive then, and the kernel retransmits for 15 minutes.
/// (2) The connection breaks while nobody reads it, because its reader waits for the other side to take earlier bytes.
/// (3) A client has closed in order, and its service neither reads nor answers. Keep-alive ends the connection, but nobody reads it any more.
/// The owner reports its writes and its reader's waits. The kernel is polled only for a while after them, so an idle connection costs nothing.
/// Where the kernel exposes no TCP state, the watch never fires.
/// </summary>
/// <remarks>
/// A reset reaches a non-reading service within 10 s, and a non-reading client within 40 s. So a paused client can lose the last bytes before the reset.
/// Behind <c>forward</c> or another node, such a reset can take ten minutes. A non-reading peer's dead host is detected within seven minutes.
/// </remarks>
/// <param name="watcher">Polls this watch.</param>
/// <param name="socket">The connection.</param>
/// <param name="onBroken">Has to end the connection and its stream. Called at most once, on the thread pool, with the cause.</param>
public sealed class SocketWatch(SocketWatcher watcher, Socket socket, Action<Exception> onBroken) : IDisposable
{
    private const int Idle = 0;  // not registered with the watcher
    private const int Quiet = 1; // not used since the last poll
    private const int Used = 2;

    private int _state;
    private int _waitsBegun;
    private int _waitsEnded;
    private volatile bool _mayEndInOrder;
    private volatile bool _isEnded;
    private volatile bool _isReadToEnd;
    private long _patience = long.MaxValue; // in ticks: how long the reader may stay blocked if the connection is closed

    // Only the watcher uses these.
    private int _waitsAtLastPoll;
    private TimeSpan _movedAt;
    private PeerSilence _silence;

    /// <summary>Why the watch has ended the connection; null if it has not.</summary>
    public Exception? Cause { get; private set; }

    internal bool IsEnded => _isEnded;

    /// <summary>True while the kernel holds bytes that the peer has not acknowledged.</summary>
    public bool HasUndelivered => !TcpState.HasTakenAll(socket);

    /// <summary>Is called at each poll that finds the reader still paused by back-pressure since the previous poll.</summary>
    internal Action? OnStandstill { get; set; }

    /// <summary>Call this before each write. It costs one comparison, except for the first call after a poll.</summary>
    public void RecordUse()
    {
        if (Volatile.Read(ref _state) != Used && Interlocked.Exchange(ref _state, Used) == Idle)
            watcher.Add(this);
    }

    /// <summary>Marks the reader as paused until the result is disposed of. Does nothing if <paramref name="isCompleted"/>, since no wait occurs.</summary>
    public ReaderWait BeginWait(bool isCompleted = false)
    {
        if (isCompleted)
            return default;
        Interlocked.Increment(ref _waitsBegun);
        RecordUse();
        return new ReaderWait(this);
    }

    /// <summary>Records a half-close by either side. A closed connection may then have ended gracefully, with bytes still unread.</summary>
    public void RecordHalfClose() => _mayEndInOrder = true;

    /// <summary>Stops watching.</summary>
    public void Dispose()
    {
        _isEnded = true;
        watcher.Remove(this);
    }

    /// <summary>Makes the watch fire if the connection has closed, even gracefully, and its reader has been paused for <paramref name="patience"/>.</summary>
    internal void LimitStandstill(TimeSpan patience) => Volatile.Write(ref _patience, patience.Ticks);

    /// <summary>Marks the peer as read to EOF and awaiting a response, until the result is disposed of.</summary>
    /// <param name="patience">The time allowed for delivering the peer's bytes, even if the peer is gone.</param>
    internal ReaderWait BeginWaitForAnswer(TimeSpan patience)
    {
        _isReadToEnd = true;
        var wait = BeginWait();
        LimitStandstill(patience);
        return wait;
    }

    /// <summary>Checks the socket's TCP state. Returns false if polling can stop until the next use.</summary>
    internal bool Poll(TimeSpan now)
    {
        var patience = TimeSpan.FromTicks(Volatile.Read(ref _patience)); // read first, so that a new time-out never applies to an earlier wait
        var wasUsed = Interlocked.Exchange(ref _state, Quiet) == Used;
        var begun = Volatile.Read(ref _waitsBegun);
        var isWaiting = begun != Volatile.Read(ref _waitsEnded);
        // Only a wait that spans two polls is a stall, so a failed peer's data is forwarded while the other side keeps reading.
        var standsStill = isWaiting && begun == _waitsAtLastPoll;
        (_waitsAtLastPoll, _movedAt) = (begun, standsStill ? _movedAt : now);

        var delivery = TcpState.ReadDelivery(socket);
        if (_silence.Record(delivery ?? default, now)) // 1
            Fire(new TimeoutException($"the peer's host has acknowledged nothing for {PeerSilence.Limit.TotalSeconds:0} s"));
        else if (standsStill && !_isReadToEnd && FindBreak() is { } error) // 2
            Fire(new SocketException((int)error));
        else if (now - _movedAt > patience && TcpState.IsKnownToBeOver(socket)) // 3
            Fire(new TimeoutException($"the client closed the connection, and the service did not finish within {patience.TotalSeconds:0} s"));
        else if (standsStill && !_isReadToEnd)
            OnStandstill?.Invoke();
        return wasUsed || isWaiting || delivery is { IsPending: true };
    }

    /// <summary>Marks the watch as idle. Returns false instead if the connection was used since <see cref="Poll"/>.</summary>
    internal bool TryBecomeIdle() => Interlocked.CompareExchange(ref _state, Idle, Quiet) == Quiet;

    /// <summary>Has the owner end the connection, unless the watch has ended.</summary>
    internal void Fire(Exception cause)
    {
        if (_isEnded)
            return;
        Cause = cause;
        Dispose();
        ThreadPool.UnsafeQueueUserWorkItem(onBroken, cause, preferLocal: false);
    }

    private SocketError? FindBreak()
    {
        if (!TcpState.IsKnownToBeOver(socket))
            return null;
        var error = TcpState.TakeError(socket);
        var hasFin = TcpFin.HasArrived(socket);
        if (hasFin == true)
            return null; // the peer's data is complete, whatever has followed it
        if (hasFin == false)
            return error == SocketError.Success ? SocketError.ConnectionReset : error;

        // Other kernels leave only the error to go by.
        // EPIPE means that the peer closed gracefully, and rejected only later writes. Its own data is complete.
        if (error == SocketError.Shutdown)
            RecordHalfClose();
        else if (error != SocketError.Success)
            return error;
        // The kernel reports an error only once, and a read or write may have consumed it.
        return _mayEndInOrder ? null : SocketError.ConnectionReset;
    }

    /// <summary>A time in which nobody reads the connection.</summary>
    /// <param name="watch">Null if there was no wait.</param>
    public readonly struct ReaderWait(SocketWatch? watch) : IDisposable
    {
        /// <summary>The reader goes on.</summary>
        public void Dispose()
        {
            if (watch is not null)
                Interlocked.Increment(ref watch._waitsEnded);
        }
    }
}

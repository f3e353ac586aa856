using System.Net.Sockets;

namespace Pico.Tunnel.Transports;

/// <summary>
/// Notices the three ends of a TCP connection that neither a read, a write nor <see cref="TcpKeepAlive"/> reports in time:
/// (1) The peer's host dies with data in flight. Keep-alive rests then, and the kernel retransmits for a quarter of an hour.
/// (2) The connection breaks while nobody reads it, because its reader waits for the other side to take earlier bytes.
/// (3) A client has closed in order, and its service neither reads nor answers. Keep-alive ends the connection, but nobody reads it any more.
/// The owner reports its writes and these waits. The kernel is asked only for a while after them, so an idle connection costs nothing.
/// Where the kernel does not tell, the watch never fires.
/// </summary>
/// <remarks>
/// A client's reset reaches a service that does not read within 10 s, and a service's reset such a client within 40 s. So a client that pauses can lose the
/// last bytes before the reset. Behind <c>forward</c> or another node, such a reset can take ten minutes. If the host of a peer that has stopped reading
/// dies, that shows within seven minutes.
/// </remarks>
/// <param name="watcher">Polls it.</param>
/// <param name="socket">The connection.</param>
/// <param name="onBroken">Has to end the connection and its stream. Called at most once, on the thread pool, with the cause.</param>
public sealed class SocketWatch(SocketWatcher watcher, Socket socket, Action<Exception> onBroken) : IDisposable
{
    private const int Idle = 0;  // the watcher does not have it
    private const int Quiet = 1; // not used since the last poll
    private const int Used = 2;

    private int _state;
    private int _waitsBegun;
    private int _waitsEnded;
    private volatile bool _mayEndInOrder;
    private volatile bool _isEnded;
    private volatile bool _isReadToEnd;
    private long _patience = long.MaxValue; // in ticks: how long the reader may stand still once the connection is over

    // Only the watcher uses these.
    private int _waitsAtLastPoll;
    private TimeSpan _movedAt;
    private PeerSilence _silence;

    /// <summary>Why the watch has ended the connection; null if it has not.</summary>
    public Exception? Cause { get; private set; }

    internal bool IsEnded => _isEnded;

    /// <summary>Is called at each poll that finds the reader in the same wait as before.</summary>
    internal Action? OnStandstill { get; set; }

    /// <summary>To be called before each write. It costs one comparison, but for the first call after a poll.</summary>
    public void RecordUse()
    {
        if (Volatile.Read(ref _state) != Used && Interlocked.Exchange(ref _state, Used) == Idle)
            watcher.Add(this);
    }

    /// <summary>
    /// Says that nobody reads the connection until the result is disposed of. Does nothing if <paramref name="isCompleted"/>: the reader does not have to wait.
    /// </summary>
    public ReaderWait BeginWait(bool isCompleted = false)
    {
        if (isCompleted)
            return default;
        Interlocked.Increment(ref _waitsBegun);
        RecordUse();
        return new ReaderWait(this);
    }

    /// <summary>
    /// Says that this side has half-closed, or has learnt that the peer did. The connection can then be over without a break, with bytes still to be read.
    /// </summary>
    public void RecordHalfClose() => _mayEndInOrder = true;

    /// <summary>Stops watching.</summary>
    public void Dispose()
    {
        _isEnded = true;
        watcher.Remove(this);
    }

    /// <summary>Makes the watch fire if the connection is over, even in order, and one wait has lasted for <paramref name="patience"/>.</summary>
    internal void LimitStandstill(TimeSpan patience) => Volatile.Write(ref _patience, patience.Ticks);

    /// <summary>Says that the peer's last byte is read, and that its answer is awaited until the result is disposed of.</summary>
    /// <param name="patience">The time that the peer's bytes get to arrive, also if the peer is gone.</param>
    internal ReaderWait BeginWaitForAnswer(TimeSpan patience)
    {
        _isReadToEnd = true;
        var wait = BeginWait();
        LimitStandstill(patience);
        return wait;
    }

    /// <summary>Asks the kernel. False if there is nothing to watch until the next use.</summary>
    internal bool Poll(TimeSpan now)
    {
        var patience = TimeSpan.FromTicks(Volatile.Read(ref _patience)); // first, so that it never applies to an earlier wait
        var wasUsed = Interlocked.Exchange(ref _state, Quiet) == Used;
        var begun = Volatile.Read(ref _waitsBegun);
        var isWaiting = begun != Volatile.Read(ref _waitsEnded);
        // What the peer sent before it broke is passed on for as long as the other side takes it.
        var standsStill = isWaiting && begun == _waitsAtLastPoll;
        (_waitsAtLastPoll, _movedAt) = (begun, standsStill ? _movedAt : now);

        var delivery = TcpState.ReadDelivery(socket);
        if (_silence.Record(delivery ?? default, now)) // 1
            Fire(new TimeoutException($"the peer's host has acknowledged nothing for {PeerSilence.Limit.TotalSeconds:0} s"));
        else if (standsStill && !_isReadToEnd && FindBreak() is { } error) // 2
            Fire(new SocketException((int)error));
        else if (now - _movedAt > patience && TcpState.IsKnownToBeOver(socket)) // 3
            Fire(new SocketException((int)SocketError.ConnectionReset));
        else if (standsStill && !_isReadToEnd)
            OnStandstill?.Invoke();
        return wasUsed || isWaiting || delivery is { IsPending: true };
    }

    /// <summary>False if it was used since <see cref="Poll"/>.</summary>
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
        // EPIPE: the peer had ended its side in order, and refused only what came later. Its own bytes are whole.
        if (error == SocketError.Shutdown)
            RecordHalfClose();
        else if (error != SocketError.Success)
            return error;
        // The kernel names an error only once, and a read or write may have taken it.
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

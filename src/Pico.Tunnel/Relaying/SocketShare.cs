using System.Net.Sockets;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Relaying;

/// <summary>One socket's part of a <see cref="SocketBudget"/>. Its one writer and its one reader report what they do.</summary>
public sealed class SocketShare : IDisposable
{
    /// <summary>The limit on unsent bytes while memory is short. The kernel still fills its current packet, which adds up to 64 KiB.</summary>
    private const int LeastUnsent = 4 * 1024;

    /// <summary>The memory of a stream's minimum window, which fills while a send is blocked.</summary>
    private const int WindowBytes = 20 * 1024;

    /// <summary>Sends are reported to the budget only once they total this much, which keeps small messages cheap.</summary>
    private const int LeastReported = 2 * 1024;

    /// <summary>Linux's default, with which a connection begins where <see cref="SocketBudget.Prepare"/> has no effect.</summary>
    private const int DefaultBuffer = 128 * 1024;

    /// <summary>The largest buffer for a distant peer. It exceeds any stream's window under a memory limit.</summary>
    private const int FarBuffer = 8 * 1024 * 1024;

    private static readonly TimeSpan ShortestPeriod = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPeriod = TimeSpan.FromSeconds(1);

    private readonly SocketBudget _budget;
    private readonly RelayedSocket _owner;
    private readonly Socket _socket;
    private readonly TimeSpan _period;
    private volatile int _size;
    private volatile int _maxSize;
    private volatile bool _isSending;
    private volatile bool _isPaused;
    private volatile bool _isMoving;
    private volatile bool _isActive;
    private long _busyAt;

    // Only the writer uses these.
    private int _unreported;
    private bool _keepsLittle;

    // Only the reader uses these.
    private long _periodBegan;
    private int _receivedInPeriod;

    internal SocketShare(SocketBudget budget, RelayedSocket owner, Socket socket, TimeSpan roundTrip)
    {
        (_budget, _owner, _socket) = (budget, owner, socket);
        IsNear = roundTrip <= RelayedSocket.NearRoundTrip;
        _period = TimeSpan.FromTicks(Math.Clamp(2 * roundTrip.Ticks, ShortestPeriod.Ticks, LongestPeriod.Ticks));
        var least = KernelBuffer.TakeOver(socket, Math.Min(KernelBuffer.SizeOf(socket) ?? DefaultBuffer, DefaultBuffer));
        IsSteered = least is not null;
        _size = LeastSize = least ?? DefaultBuffer;
        var wanted = IsNear ? RelayedSocket.NearBuffer : FarBuffer;
        _maxSize = IsSteered ? wanted : LeastSize;
    }

    /// <summary>True if the budget has reset the connection, because it stalled while memory was short.</summary>
    public bool WasResetForMemory { get; private set; }

    /// <summary>True if the send queue holds more than a few small messages. After a close, that memory would escape the budget.</summary>
    public bool HasBacklog => KernelBuffer.MeasureQueued(_socket) > WindowBytes;

    internal int OpenBytes { get; init; }

    /// <summary>False if the kernel tunes the receive buffer. Its size is then only a guess.</summary>
    internal bool IsSteered { get; }

    internal bool IsNear { get; }

    internal int LeastSize { get; }

    internal int Size => _size;

    internal int Growth => _size - LeastSize;

    /// <summary>Estimated bytes buffered at the last <see cref="Measure"/>: the send queue, plus allowances for a pending send and a paused reader.</summary>
    internal int Backlog { get; private set; }

    /// <summary>True if bytes have moved between the last two calls of <see cref="Measure"/>.</summary>
    internal bool HasMoved { get; private set; }

    /// <summary>True once the share has left the budget. Changes under the budget's lock, as does <see cref="IsActive"/>.</summary>
    internal bool IsEnded { get; set; }

    internal bool IsActive
    {
        get => _isActive;
        set => _isActive = value;
    }

    /// <summary>The writer is about to send <paramref name="bytes"/>.</summary>
    public void BeginSend(int bytes)
    {
        _isSending = _isMoving = true;
        _unreported += bytes;
        if (_unreported < LeastReported)
            return;
        _budget.Record(this, _unreported + (_isActive ? 0 : WindowBytes));
        _unreported = 0;
        if (_keepsLittle == _budget.IsShort)
            return;
        _keepsLittle = !_keepsLittle;
        _socket.TrySet(LinuxOptions.UnsentLowWater, _keepsLittle ? LeastUnsent : RelayedSocket.MaxUnsent);
    }

    /// <summary>Records that the send has completed.</summary>
    public void EndSend() => _isSending = false;

    /// <summary>
    /// Records a read of <paramref name="bytes"/>. If half the buffer is read within two round trips, the buffer limits throughput and may grow.
    /// </summary>
    public void RecordReceived(int bytes)
    {
        var now = _budget.Time.GetTimestamp();
        _isMoving = true;
        if (_budget.Time.GetElapsedTime(_periodBegan, now) > _period)
            (_periodBegan, _receivedInPeriod) = (now, 0);
        var size = _size;
        _receivedInPeriod += bytes;
        // Small queries on a pooled connection count as idle, so that its buffer can shrink.
        if (_receivedInPeriod >= size / 8)
            Volatile.Write(ref _busyAt, now);
        // A distant peer's first flight fills less than half of a small buffer, and the next would wait for the window.
        if (_receivedInPeriod < (IsNear || size >= DefaultBuffer ? size / 2 : size / 4))
            return;
        (_periodBegan, _receivedInPeriod) = (now, 0);
        if (size < _maxSize)
            _budget.Grow(this, Math.Min(size * (size < DefaultBuffer ? 4 : 2), _maxSize));
    }

    /// <summary>Grows a new connection's buffer to Linux's default, so that a distant peer's slow start never waits for the window.</summary>
    internal void GrowEarly()
    {
        Volatile.Write(ref _busyAt, _budget.Time.GetTimestamp());
        _budget.Grow(this, DefaultBuffer);
    }

    /// <summary>Records that back-pressure has paused the reader, so the receive buffer may fill.</summary>
    public void Pause()
    {
        _isPaused = true;
        if (!_isActive)
            _budget.Record(this, LeastSize);
    }

    /// <summary>The reader goes on.</summary>
    public void Resume() => _isPaused = false;

    /// <summary>Returns this share to the budget. Thread-safe and idempotent.</summary>
    public void Dispose() => _budget.Remove(this);

    internal bool IsIdleFor(TimeSpan time, long now)
    {
        var isQuiet = !_isPaused && _budget.Time.GetElapsedTime(Volatile.Read(ref _busyAt), now) >= time;
        return isQuiet && Fits(LeastSize);
    }

    /// <summary>True if its unread bytes fit into a buffer of that <paramref name="size"/>. A stalled reader's buffer stays in use.</summary>
    internal bool Fits(int size) => (KernelBuffer.MeasureReceived(_socket) ?? 0) <= size;

    internal void Resize(int size)
    {
        var before = _size;
        if (size < before)
            size = Math.Clamp(KernelBuffer.LeastSegments * (TcpState.ReadSegmentSize(_socket) ?? 0), size, before);
        if (size == before)
            return;
        _size = KernelBuffer.Resize(_socket, size);
        // An old kernel gives no more than rmem_max allows, so stop asking once the buffer fails to grow.
        if (size > before && _size <= before)
            _maxSize = _size;
    }

    internal int Measure()
    {
        (HasMoved, _isMoving) = (_isMoving, false);
        var queued = KernelBuffer.MeasureQueued(_socket) ?? (_isSending ? DefaultBuffer : 0);
        return Backlog = queued + (_isSending ? WindowBytes : 0) + (_isPaused ? LeastSize : 0);
    }

    internal void ResetForMemory()
    {
        WasResetForMemory = true;
        Dispose();
        _owner.Watch?.Fire(new IOException("it stalled while the process was near its memory limit"));
        _owner.Reset();
    }
}

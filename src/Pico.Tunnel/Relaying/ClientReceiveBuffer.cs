using System.Net.Sockets;

namespace Pico.Tunnel.Relaying;

/// <summary>
/// Grows the receive buffer of a server's client while its reader keeps up. The growth stays borrowed until the connection closes, and the buffer
/// never shrinks: the client may fill a window that was advertised at any time, and the kernel would drop what exceeds the buffer.
/// </summary>
/// <remarks>
/// The kernel's own tuning begins at four times the least size. With that in each reservation, a server would admit 40 % fewer TCP connections.
/// </remarks>
/// <param name="pool">Lends the growth.</param>
/// <param name="socket">The client's connection, whose buffer has its least size.</param>
/// <param name="roundTrip">The round trip to the client.</param>
/// <param name="time">The clock.</param>
internal sealed class ClientReceiveBuffer(IReceiveBufferPool pool, Socket socket, TimeSpan roundTrip, TimeProvider time) : IDisposable
{
    /// <summary>A transfer has at least so many bytes, and lasts <see cref="LeastTransferTime"/>. Less gains too little from a larger buffer.</summary>
    private const int LeastTransferBytes = 64 * 1024;

    private const int Ended = -1;

    private static readonly TimeSpan LeastTransferTime = TimeSpan.FromMilliseconds(100);

    /// <summary>A longer pause ends a transfer.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly ReceiveRate _rate = new(roundTrip, time);
    private int _borrowed;

    // Only the reader uses these.
    private long _readAt;
    private long _transferBegan;
    private long _transferred;

    /// <summary>The bytes by which the buffer has grown; 0 after the end.</summary>
    public int Growth => Math.Max(0, Volatile.Read(ref _borrowed));

    /// <summary>Grows a new connection's buffer to Linux's default, so that a distant client's slow start never waits for the window.</summary>
    public void GrowEarly() => Grow(ReceiveRate.DefaultBuffer, BufferNeed.Possible);

    /// <summary>The reader has consumed <paramref name="bytes"/>.</summary>
    public void RecordReceived(int bytes)
    {
        var now = time.GetTimestamp();
        if (_transferred == 0 || time.GetElapsedTime(_readAt, now) > LongestPause)
            (_transferBegan, _transferred) = (now, 0);
        _readAt = now;
        _transferred += bytes;

        var size = ClientSockets.LeastBuffer + Growth;
        var wanted = _rate.Record(bytes, size, now);
        if (wanted <= size)
            return;
        var isTransfer = _transferred >= LeastTransferBytes && time.GetElapsedTime(_transferBegan, now) >= LeastTransferTime;
        Grow(wanted, isTransfer ? BufferNeed.Transfer : BufferNeed.Request);
    }

    /// <summary>Returns the growth. Thread-safe and idempotent.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _borrowed, Ended) is > 0 and var borrowed)
            pool.Release(borrowed);
    }

    private void Grow(int wanted, BufferNeed need)
    {
        var before = Growth;
        var size = ClientSockets.LeastBuffer + before;
        var lent = pool.Borrow(wanted - size, need);
        // A small step is not worth its system calls.
        var isWorthIt = lent > size / 4 || size + lent == wanted;
        var gained = isWorthIt ? Math.Max(0, KernelBuffer.Resize(socket, size + lent) - size) : 0;
        if (isWorthIt && gained == 0)
            _rate.StopGrowing(); // it has reached the system's limit
        var isOpen = Interlocked.CompareExchange(ref _borrowed, before + gained, before) == before;
        pool.Release(isOpen ? lent - gained : lent);
    }
}

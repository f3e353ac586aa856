namespace Pico.Tunnel.Relaying;

/// <summary>
/// Decides from a socket's reads when its receive buffer should grow: if half of it is read within two round trips, it limits the throughput.
/// Only the socket's reader calls it.
/// </summary>
/// <param name="roundTrip">The round trip to the peer.</param>
/// <param name="time">The clock.</param>
internal sealed class ReceiveRate(TimeSpan roundTrip, TimeProvider time)
{
    /// <summary>Linux's default receive buffer.</summary>
    public const int DefaultBuffer = 128 * 1024;

    /// <summary>The largest buffer for a distant peer. It exceeds any stream's window under a memory limit.</summary>
    private const int FarBuffer = 8 * 1024 * 1024;

    private static readonly TimeSpan ShortestPeriod = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPeriod = TimeSpan.FromSeconds(1);

    private readonly TimeSpan _period = TimeSpan.FromTicks(Math.Clamp(2 * roundTrip.Ticks, ShortestPeriod.Ticks, LongestPeriod.Ticks));
    private long _periodBegan;
    private int _receivedInPeriod;
    private bool _hasStopped;

    /// <summary>True if the peer is in the same data center.</summary>
    public bool IsNear { get; } = roundTrip <= RelayedSocket.NearRoundTrip;

    /// <summary>True if the last read belonged to more than a small message.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>Records a read, and returns the size that the buffer should have at least.</summary>
    /// <param name="bytes">What was read.</param>
    /// <param name="size">The buffer's size.</param>
    /// <param name="now">The clock's timestamp.</param>
    public int Record(int bytes, int size, long now)
    {
        if (time.GetElapsedTime(_periodBegan, now) > _period)
            (_periodBegan, _receivedInPeriod) = (now, 0);
        _receivedInPeriod += bytes;
        IsBusy = _receivedInPeriod >= size / 8;
        // A distant peer's first flight fills less than half of a small buffer, and the next would wait for the window.
        var enough = IsNear || size >= DefaultBuffer ? size / 2 : size / 4;
        if (_receivedInPeriod < enough)
            return size;
        (_periodBegan, _receivedInPeriod) = (now, 0);
        var factor = size < DefaultBuffer ? 4 : 2;
        var largest = IsNear ? RelayedSocket.NearBuffer : FarBuffer;
        return _hasStopped ? size : Math.Min(size * factor, largest);
    }

    /// <summary>Asks for no more growth, because the kernel refuses it.</summary>
    public void StopGrowing() => _hasStopped = true;
}

using System.Net.Sockets;

namespace Pico.Agent.Dialing;

/// <summary>
/// Decides when connections to servers use small TCP segments. Some paths drop large packets without telling the sender (RFC 2923).
/// A connection then works until either side has much to send. The size is announced in the SYN, so it limits both directions. Any thread.
/// </summary>
internal sealed class SegmentSize(TimeProvider time)
{
    /// <summary>With all headers, such a segment stays within the 1,280 bytes that every IPv6 path carries.</summary>
    public const int Small = 1200;

    private const int TcpLevel = 6;
    private const int TcpMaxSegment = 2;

    /// <summary>How long small segments are used. Then full segments are tried again, since the path may not drop large packets after all.</summary>
    private static readonly TimeSpan SmallFor = TimeSpan.FromHours(1);

    /// <summary>Two stalls count as consecutive only if the second connection was made within this time after the first stall.</summary>
    private static readonly TimeSpan LongestGap = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private long? _stalledAt;
    private long? _reducedAt;

    /// <summary>True where the system lets a program choose the size.</summary>
    public static bool IsSupported => OperatingSystem.IsLinux();

    /// <summary>Asks for small segments, before <paramref name="socket"/> connects.</summary>
    public static void Limit(Socket socket)
    {
        try
        {
            if (IsSupported)
                socket.SetRawSocketOption(TcpLevel, TcpMaxSegment, BitConverter.GetBytes(Small));
        }
        catch (SocketException)
        {
            // A sandbox may lack the option. The socket then keeps the default size.
        }
    }

    /// <summary>
    /// True if a dial should use small segments. That holds for an hour after <c>Reduce</c>, and from then on only for a dial that starts while
    /// an earlier dial hangs.
    /// </summary>
    public bool IsSmall(bool isBesideAnother)
    {
        lock (_lock)
            return _reducedAt is { } reduced && (isBesideAnother || time.GetElapsedTime(reduced) < SmallFor);
    }

    /// <summary>
    /// Records that the connection made at <paramref name="connectedAt"/> has fallen silent before it was of use.
    /// Returns true if this is the second consecutive stall, and has switched to small segments.
    /// </summary>
    public bool RecordStall(long connectedAt)
    {
        lock (_lock)
        {
            // Concurrent connections that stall count only once, since they share one outage.
            var isSecond = _stalledAt is { } last && connectedAt >= last && time.GetElapsedTime(last, connectedAt) < LongestGap;
            _stalledAt = time.GetTimestamp();
            return isSecond && Reduce();
        }
    }

    /// <summary>Makes the next connections use small segments. False if they would have anyway.</summary>
    public bool Reduce()
    {
        lock (_lock)
        {
            if (IsSmall(isBesideAnother: false))
                return false;
            _reducedAt = time.GetTimestamp();
            return true;
        }
    }
}

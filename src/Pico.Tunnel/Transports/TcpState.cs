using System.Buffers.Binary;
using System.Net.Sockets;
using Pico.Tunnel.NetworkPaths;
using Pico.Tunnel.Relaying;

namespace Pico.Tunnel.Transports;

/// <summary>
/// Reads TCP state that socket calls do not expose: whether a half-closed peer is still connected, and how many bytes it has acknowledged. Uses
/// Linux's <c>struct tcp_info</c> (include/uapi/linux/tcp.h), whose leading fields never change.
/// gVisor answers at full length, but leaves the counters at zero. Such a kernel tells the state, and nothing else.
/// </summary>
public static class TcpState
{
    private const int TcpLevel = 6;
    private const int TcpInfo = 11;
    private const byte TimeWait = 6;
    private const byte Closed = 7;
    private const byte ClosedByPeer = 8;

    private const int TimeoutsAt = 2;
    private const int ProbesAt = 3;
    private const int UnacknowledgedAt = 24;
    private const int SinceLastSentAt = 44;
    private const int SinceLastReceivedAt = 52;
    private const int SinceLastAcknowledgedAt = 56;
    private const int RoundTripAt = 68;
    private const int JitterAt = 72;
    private const int AdvertisedSegmentAt = 84;
    private const int RetransmissionsAt = 100;
    private const int AcknowledgedAt = 120;
    private const int ReceivedAt = 128;
    private const int SegmentsReceivedAt = 140;
    private const int NotSentAt = 144;
    private const int Size = 148;

    // Since Linux 4.9.
    private const int PathRoundTripAt = 148;
    private const int DataSegmentsAt = 156;
    private const int DeliveryRateAt = 160;
    private const int SampleSize = DeliveryRateAt + sizeof(long);

    private const uint RestMilliseconds = 1000;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);

    /// <summary>How long a client may take nothing of what its service sent before it broke.</summary>
    private static readonly TimeSpan MaxStandstill = TimeSpan.FromSeconds(30);

    /// <summary>Where the kernel does not tell, a slow peer cannot be told from one that stands still.</summary>
    internal static readonly TimeSpan MaxUnobservedWait = TimeSpan.FromMinutes(5);

    /// <summary>True if the connection is over in both directions: it was reset, or the peer does not answer any more.</summary>
    public static bool IsOver(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        // A half-close is enough to make Connected false, so it is asked only where the kernel does not tell.
        return TryRead(socket, info) ? IsClosed(info) : !socket.Connected;
    }

    /// <summary>The largest segment that the peer may send; null if the kernel does not tell.</summary>
    internal static int? ReadSegmentSize(Socket socket)
    {
        Span<byte> info = stackalloc byte[Size];
        return TryRead(socket, info) ? BinaryPrimitives.ReadInt32LittleEndian(info[AdvertisedSegmentAt..]) : null;
    }

    /// <summary>True if the peer will send nothing more: it has closed or reset the connection. False if the kernel does not tell.</summary>
    public static bool HasPeerEnded(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        return TryRead(socket, info) && (IsClosed(info) || info[0] == ClosedByPeer);
    }

    /// <summary>True if the peer's kernel has all that was sent, or if the connection is over; also if the kernel does not tell.</summary>
    public static bool HasTakenAll(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        return !TryReadCounters(socket, info) || IsClosed(info) || IsAllAcknowledged(info);
    }

    /// <summary>
    /// True if the peer's kernel has all that was sent, and nothing was sent for a second. Unlike <see cref="HasTakenAll"/>, this also shows that no
    /// earlier write waits in a pipe above the socket. False if the kernel does not tell.
    /// </summary>
    public static bool IsAtRest(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        return TryReadCounters(socket, info) && IsAllAcknowledged(info) && BinaryPrimitives.ReadUInt32LittleEndian(info[SinceLastSentAt..]) >= RestMilliseconds;
    }

    /// <summary>
    /// Polls until <paramref name="sending"/> has ended and <see cref="HasTakenAll"/> is true, or the peer stops making progress. Call it before a
    /// reset, which discards data in transit. If the kernel does not tell, waits for <paramref name="sending"/>, and then for a second.
    /// </summary>
    /// <param name="socket">The connection.</param>
    /// <param name="sending">The last send.</param>
    /// <param name="time">The clock.</param>
    /// <param name="skipsDelayedAck">Does not wait for an acknowledgement that a near peer only holds back, which takes 40 ms or more.</param>
    public static async Task WhenTakenAsync(Socket socket, Task sending, TimeProvider time, bool skipsDelayedAck = false)
    {
        ArgumentNullException.ThrowIfNull(sending);
        ArgumentNullException.ThrowIfNull(time);
        var (since, taken) = (time.GetTimestamp(), 0L);
        var isObserved = TryGetAcknowledged(socket, out _, out _);
        for (var pause = FirstPause; !sending.IsCompleted || !HasArrived(); pause = pause < MaxPause ? 2 * pause : MaxPause)
        {
            if (TryGetAcknowledged(socket, out var bytes, out _) && bytes > taken)
                (since, taken) = (time.GetTimestamp(), bytes);
            else if (time.GetElapsedTime(since) > (isObserved ? MaxStandstill : MaxUnobservedWait))
                return;
            await Task.Delay(pause, time);
        }

        if (!isObserved && !IsOver(socket))
            await Task.Delay(MaxPause, time);

        bool HasArrived() => HasTakenAll(socket) || (skipsDelayedAck && AwaitsOnlyDelayedAck(socket));
    }

    /// <summary>
    /// How many bytes the peer's kernel has acknowledged (the connection's beginning may count as one), and whether the connection is over, so that there will be no more. False if the kernel does not tell.
    /// </summary>
    public static bool TryGetAcknowledged(Socket socket, out long bytes, out bool isOver)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        var good = TryReadCounters(socket, info);
        bytes = good ? BinaryPrimitives.ReadInt64LittleEndian(info[AcknowledgedAt..]) : 0;
        isOver = good && IsClosed(info);
        return good;
    }

    /// <summary>How many bytes the connection has carried in both directions. Null if the kernel does not tell.</summary>
    public static long? CountBytes(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        return TryReadCounters(socket, info)
            ? BinaryPrimitives.ReadInt64LittleEndian(info[AcknowledgedAt..]) + BinaryPrimitives.ReadInt64LittleEndian(info[ReceivedAt..])
            : null;
    }

    /// <summary>What has arrived from the peer, and when. Null if the kernel does not tell.</summary>
    public static TcpArrivals? ReadArrivals(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        if (!TryReadCounters(socket, info))
            return null;
        var fins = info[0] == ClosedByPeer ? 1 : 0; // a FIN counts as a byte
        return new(
            BinaryPrimitives.ReadInt64LittleEndian(info[ReceivedAt..]) - fins,
            HasEnded: fins > 0 || IsClosed(info),
            TimeSpan.FromMilliseconds(BinaryPrimitives.ReadUInt32LittleEndian(info[SinceLastReceivedAt..])),
            TimeSpan.FromMilliseconds(BinaryPrimitives.ReadUInt32LittleEndian(info[SinceLastAcknowledgedAt..])));
    }

    /// <summary>True if the oldest unacknowledged segment has timed out more than once. Null if the kernel does not tell.</summary>
    public static bool? IsRetransmitting(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        return TryReadCounters(socket, info) ? info[TimeoutsAt] > 1 : null;
    }

    /// <summary>How long ago data was last sent, or else the connection was established. Null if the kernel does not tell.</summary>
    public static TimeSpan? ReadSinceLastSent(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        return TryReadCounters(socket, info) ? TimeSpan.FromMilliseconds(BinaryPrimitives.ReadUInt32LittleEndian(info[SinceLastSentAt..])) : null;
    }

    /// <summary>The smoothed round trip, queues included. Zero if the kernel does not tell.</summary>
    public static TimeSpan ReadRoundTrip(Socket socket) => TimeSpan.FromMicroseconds(Sample(socket)?.RoundTrip ?? 0);

    /// <summary>True if the kernel holds bytes that cannot be read, because earlier ones are missing. False if it does not tell.</summary>
    public static bool HasGap(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        return KernelBuffer.MeasureReceived(socket) > 0 && CountUnread(socket) == 0;
    }

    /// <summary>True if the kernel holds bytes that a read would get.</summary>
    internal static bool HasUnread(Socket socket) => CountUnread(socket) > 0;

    /// <summary>Null if the kernel does not tell.</summary>
    internal static TcpSample? Sample(Socket socket)
    {
        Span<byte> info = stackalloc byte[SampleSize];
        return TryReadCounters(socket, info) ? ToSample(info) : null;
    }

    /// <summary>
    /// True if all is sent, and only one segment is unacknowledged, on a near path that has lost none.
    /// More segments need no such rule: Linux sends a tail loss probe for them after two round trips, which the peer acknowledges at once.
    /// </summary>
    internal static bool AwaitsOnlyDelayedAck(int unacknowledgedSegments, int unsentBytes, TcpSample path)
    {
        var isReliable = path.Retransmissions == 0 && TimeSpan.FromMicroseconds(path.PathRoundTrip) <= RelayedSocket.NearRoundTrip;
        return isReliable && unsentBytes == 0 && unacknowledgedSegments <= 1;
    }

    /// <summary>Null if the kernel does not tell.</summary>
    internal static TcpDelivery? ReadDelivery(Socket socket)
    {
        Span<byte> info = stackalloc byte[Size];
        return !TryReadCounters(socket, info) ? null : new TcpDelivery(
            IsPending: !IsClosed(info) && !IsAllAcknowledged(info),
            TimeSpan.FromMilliseconds(BinaryPrimitives.ReadUInt32LittleEndian(info[SinceLastAcknowledgedAt..])),
            BinaryPrimitives.ReadUInt32LittleEndian(info[RetransmissionsAt..]),
            info[ProbesAt]);
    }

    /// <summary>As <see cref="IsOver"/>, but an open socket counts as connected if the kernel does not tell.</summary>
    internal static bool IsKnownToBeOver(Socket socket)
    {
        Span<byte> info = stackalloc byte[Size];
        return TryRead(socket, info) ? IsClosed(info) : socket.SafeHandle.IsClosed;
    }

    /// <summary>Takes the error that ended the connection. No read or write gets it afterwards.</summary>
    internal static SocketError TakeError(Socket socket)
    {
        try
        {
            return (SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return SocketError.Success;
        }
    }

    /// <summary>False if the counters of <paramref name="info"/> are only pretended: every connection has received the segments of its handshake.</summary>
    internal static bool HasCounters(ReadOnlySpan<byte> info) =>
        BinaryPrimitives.ReadUInt32LittleEndian(info[SegmentsReceivedAt..]) != 0 || BinaryPrimitives.ReadInt64LittleEndian(info[AcknowledgedAt..]) != 0;

    /// <summary>Reads one of TCP's socket options. False unless it fills <paramref name="value"/>.</summary>
    internal static bool TryRead(Socket socket, int option, Span<byte> value)
    {
        try
        {
            return OperatingSystem.IsLinux() && socket.GetRawSocketOption(TcpLevel, option, value) == value.Length;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>How many bytes a read would get. Null if the socket is disposed of.</summary>
    public static int? CountUnread(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        try
        {
            return socket.Available;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return null;
        }
    }

    // Linux lets another socket spend TIME-WAIT, and calls this one closed. gVisor shows that state for a minute.
    internal static bool IsClosed(ReadOnlySpan<byte> info) => info[0] is Closed or TimeWait;

    private static bool AwaitsOnlyDelayedAck(Socket socket)
    {
        Span<byte> info = stackalloc byte[SampleSize];
        if (!TryReadCounters(socket, info))
            return false;
        var unacknowledged = BinaryPrimitives.ReadInt32LittleEndian(info[UnacknowledgedAt..]);
        return AwaitsOnlyDelayedAck(unacknowledged, BinaryPrimitives.ReadInt32LittleEndian(info[NotSentAt..]), ToSample(info));
    }

    private static TcpSample ToSample(ReadOnlySpan<byte> info) => new(
        BinaryPrimitives.ReadInt64LittleEndian(info[DeliveryRateAt..]),
        BinaryPrimitives.ReadUInt32LittleEndian(info[DataSegmentsAt..]),
        BinaryPrimitives.ReadUInt32LittleEndian(info[RetransmissionsAt..]),
        BinaryPrimitives.ReadUInt32LittleEndian(info[RoundTripAt..]),
        BinaryPrimitives.ReadUInt32LittleEndian(info[PathRoundTripAt..]),
        BinaryPrimitives.ReadUInt32LittleEndian(info[JitterAt..]));

    private static bool IsAllAcknowledged(ReadOnlySpan<byte> info) =>
        BinaryPrimitives.ReadInt32LittleEndian(info[UnacknowledgedAt..]) == 0 && BinaryPrimitives.ReadInt32LittleEndian(info[NotSentAt..]) == 0;

    private static bool TryRead(Socket socket, Span<byte> info) => TryRead(socket, TcpInfo, info);

    internal static bool TryReadCounters(Socket socket, Span<byte> info) => TryRead(socket, info) && HasCounters(info);
}

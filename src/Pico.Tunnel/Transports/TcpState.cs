using System.Buffers.Binary;
using System.Net.Sockets;
using Pico.Tunnel.Lines;

namespace Pico.Tunnel.Transports;

/// <summary>
/// Reads TCP state that socket calls do not expose: whether a half-closed peer is still connected, and how many bytes it has acknowledged. Uses
/// Linux's <c>struct tcp_info</c> (include/uapi/linux/tcp.h), whose leading fields never change.
/// </summary>
public static class TcpState
{
    private const int TcpLevel = 6;
    private const int TcpInfo = 11;
    private const byte Closed = 7;

    private const int UnacknowledgedAt = 24;
    private const int SinceLastSentAt = 44;
    private const int RoundTripAt = 68;
    private const int RetransmissionsAt = 100;
    private const int AcknowledgedAt = 120;
    private const int NotSentAt = 144;
    private const int Size = 148;

    // Since Linux 4.9.
    private const int PathRoundTripAt = 148;
    private const int DataSegmentsAt = 156;
    private const int DeliveryRateAt = 160;

    private const uint RestMilliseconds = 1000;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxStandstill = TimeSpan.FromSeconds(30);

    /// <summary>True if the connection is over in both directions: it was reset, or the peer does not answer any more.</summary>
    public static bool IsOver(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        // A half-close is enough to make Connected false, so it is asked only where the kernel does not tell.
        return TryRead(socket, info) ? info[0] == Closed : !socket.Connected;
    }

    /// <summary>True if the peer's kernel has all that was sent, or if the connection is over; also if the kernel does not tell.</summary>
    public static bool HasTakenAll(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        return !TryRead(socket, info) || info[0] == Closed || IsAllAcknowledged(info);
    }

    /// <summary>
    /// True if the peer's kernel has all that was sent, and nothing was sent for a second. Unlike <see cref="HasTakenAll"/>, this also shows that no
    /// earlier write waits in a pipe above the socket. False if the kernel does not tell.
    /// </summary>
    public static bool IsAtRest(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        return TryRead(socket, info) && IsAllAcknowledged(info) && BinaryPrimitives.ReadUInt32LittleEndian(info[SinceLastSentAt..]) >= RestMilliseconds;
    }

    /// <summary>
    /// Polls until <paramref name="sending"/> has ended and <see cref="HasTakenAll"/> is true, or the peer stops making progress. Call it before a
    /// reset, which discards data in transit. If the kernel reports no TCP state, waits only for <paramref name="sending"/>, without a time limit.
    /// </summary>
    public static async Task WhenTakenAsync(Socket socket, Task sending, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(sending);
        ArgumentNullException.ThrowIfNull(time);
        var (since, taken) = (time.GetTimestamp(), 0L);
        for (var pause = FirstPause; !sending.IsCompleted || !HasTakenAll(socket); pause = pause < MaxPause ? 2 * pause : MaxPause)
        {
            if (!TryGetAcknowledged(socket, out var bytes, out _) || bytes > taken)
                (since, taken) = (time.GetTimestamp(), bytes);
            else if (time.GetElapsedTime(since) > MaxStandstill)
                return;
            await Task.Delay(pause, time);
        }
    }

    /// <summary>
    /// How many bytes the peer's kernel has acknowledged (the connection's beginning may count as one), and whether the connection is over, so that there will be no more. False if the kernel does not tell.
    /// </summary>
    public static bool TryGetAcknowledged(Socket socket, out long bytes, out bool isOver)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[Size];
        var good = TryRead(socket, info);
        bytes = good ? BinaryPrimitives.ReadInt64LittleEndian(info[AcknowledgedAt..]) : 0;
        isOver = good && info[0] == Closed;
        return good;
    }

    /// <summary>Null if the kernel does not tell.</summary>
    internal static TcpSample? Sample(Socket socket)
    {
        Span<byte> info = stackalloc byte[DeliveryRateAt + sizeof(long)];
        return !TryRead(socket, info) ? null : new TcpSample(
            BinaryPrimitives.ReadInt64LittleEndian(info[DeliveryRateAt..]),
            BinaryPrimitives.ReadUInt32LittleEndian(info[DataSegmentsAt..]),
            BinaryPrimitives.ReadUInt32LittleEndian(info[RetransmissionsAt..]),
            BinaryPrimitives.ReadUInt32LittleEndian(info[RoundTripAt..]),
            BinaryPrimitives.ReadUInt32LittleEndian(info[PathRoundTripAt..]));
    }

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

    private static bool IsAllAcknowledged(ReadOnlySpan<byte> info) =>
        BinaryPrimitives.ReadInt32LittleEndian(info[UnacknowledgedAt..]) == 0 && BinaryPrimitives.ReadInt32LittleEndian(info[NotSentAt..]) == 0;

    private static bool TryRead(Socket socket, Span<byte> info) => TryRead(socket, TcpInfo, info);
}

using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Pico.Tunnel.Transports;

/// <summary>
/// Asks Linux whether the peer of a closed connection had sent a FIN. EOF does not prove that: the kernel reports a reset only once, and later reads
/// return EOF. A send can consume that report unnoticed, because .NET drops an error that follows a partial send.
/// </summary>
/// <remarks>
/// <c>TCP_INQ</c> and <c>FIONREAD</c> both count unread bytes, but only the first counts a FIN as one more, even after EOF was read.
/// So no reader has to count its bytes, and the answer also holds below TLS and Kestrel's transport.
/// </remarks>
public static class TcpFin
{
    /// <summary>
    /// The size of <c>tcp_info</c> since Linux 5.4. It excludes the kernels before 5.1, whose <c>TCP_INQ</c> can omit a FIN that was read.
    /// </summary>
    private const int MinInfoSize = 232;

    private const int Peek = 0x2;
    private const int DontWait = 0x40;

    /// <summary>Call this after the socket itself has returned EOF. Returns a reset if the kernel says that no FIN has arrived; otherwise null.</summary>
    public static Exception? FindHiddenReset(Socket socket) => HasArrived(socket) == false ? new SocketException((int)SocketError.ConnectionReset) : null;

    /// <summary>Null while the connection is open in either direction, or if the kernel does not tell. It can consume the socket's pending error.</summary>
    public static bool? HasArrived(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        Span<byte> info = stackalloc byte[MinInfoSize];
        if (!TcpState.TryReadCounters(socket, info) || !TcpState.IsClosed(info))
            return null;
        // In this order, a concurrent read cannot make a FIN seem missing.
        if (CountUnreadWithFin(socket) is not { } withFin || TcpState.CountUnread(socket) is not { } withoutFin)
            return null;
        return withFin > withoutFin;
    }

    private static int? CountUnreadWithFin(Socket socket)
    {
        var option = LinuxOptions.UnreadCount;
        if (!socket.TrySet(option, 1))
            return null;
        var control = new ControlMessage[1];
        var pinned = GCHandle.Alloc(control, GCHandleType.Pinned);
        try
        {
            var message = new MessageHeader { Control = pinned.AddrOfPinnedObject(), ControlLength = Unsafe.SizeOf<ControlMessage>() };
            if (ReceiveMessage(socket.SafeHandle, ref message, Peek | DontWait) < 0)
                return null;
            return control[0].Option == option ? control[0].Value : null;
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
        finally
        {
            pinned.Free();
        }
    }

    [DllImport("libc", EntryPoint = "recvmsg")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint ReceiveMessage(SafeHandle socket, ref MessageHeader message, int flags);

    /// <summary><c>struct msghdr</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct MessageHeader(nint Name, int NameLength, nint Buffers, nint BufferCount, nint Control, nint ControlLength, int Flags);

    /// <summary><c>struct cmsghdr</c>, followed by one integer.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct ControlMessage(nint Length, LinuxOptions.Option Option, int Value);
}

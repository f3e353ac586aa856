using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Pico.Tunnel.Transports;

/// <summary>
/// Sets and reads socket options that only Linux has. Another system, an old kernel or a sandbox may refuse them, which is no error.
/// It calls libc directly, because .NET's methods would mark the socket as disconnected after a refusal.
/// </summary>
/// <remarks>
/// The table lists all kernel features that Pico uses beyond POSIX. Pico never checks the kernel's version, since distributions backport changes.
/// gVisor accepts options that it lacks, and refuses to read only some of them. So Pico reads back what it depends on, or checks the effect.
/// <code>
/// option or call        since  4.18  5.4  5.10  5.15  gVisor    without it
/// SO_RCVBUF             2.2    yes   yes  yes   yes   yes       (set only where the window can still grow)
/// SO_RCVLOWAT grows it  4.18   yes   yes  yes   yes   ignored   the kernel tunes receive buffers, outside any budget
/// SO_BUF_LOCK           5.15   no    no   no    yes   ignored   under a memory limit, a buffer begins at 128 KiB, and ends at twice rmem_max
/// TCP_WINDOW_CLAMP      2.4    yes   yes  yes   HANGS ignored   never set: 5.15 keeps the window of that moment for good, even one of zero
/// SO_MEMINFO            4.12   yes   yes  yes   yes   no        backlogs are guessed, and an overflowed buffer gets no room
/// TCP_INFO, counters    4.9    yes   yes  yes   yes   zeros     no socket budget, no figures of a line, and deliveries are awaited by the clock
/// TCP_INQ counts a FIN  5.1    no    yes  yes   yes   no        a reset that arrives during a send can look like an orderly end
/// TCP_NOTSENT_LOWAT     3.12   yes   yes  yes   yes   ignored   a tunnel's queue lies in the kernel, and the next three are not used
/// MSG_EOR               4.7    yes   yes  yes   yes   unused    small messages wait longer on a thin line
/// TCP_CONGESTION, bbr   4.9    yes   yes  yes   yes   unused    the system's algorithm; also if the module is not loaded or not allowed
/// SO_MAX_PACING_RATE    4.13   yes   yes  yes   yes   unused    BBR is not braked; before 4.13, only the queue fq obeys it
/// TCP_MAXSEG            2.6.28 yes   yes  yes   yes   partly    a path that drops large packets stays broken; gVisor limits only what it receives
/// TCP_KEEPIDLE and kin  2.4    yes   yes  yes   yes   yes       the system's times
/// SO_LINGER of zero     2.2    yes   yes  yes   yes   yes       (always there)
/// TCP_QUICKACK          2.4    yes   yes  yes   yes   ignored   a service sees the connections of health checks
/// SO_ATTACH_FILTER      2.2    yes   yes  yes   yes   ignored   the next one is used; recent kernels require CAP_NET_ADMIN
/// SO_BINDTOIFINDEX      5.7    no    no   yes   yes   unused    a connect in the instant in which a port closes is reset
/// SO_REUSEADDR on UDP   2.2    yes   yes  yes   yes   partly    a lone node does not yield its gossip port; gVisor ignores a change after the bind
/// MSG_DONTWAIT          2.2    yes   yes  yes   yes   yes       (always there)
/// FIONREAD              2.2    yes   yes  yes   yes   yes       (always there)
/// socketpair, CLOEXEC   2.6.27 yes   yes  yes   yes   yes       the threads of sockets leave their batches to the thread pool
/// openat2, from cache   5.12   no    no   no    yes   no        a token's file is read each time, on the thread pool
/// statx                 4.11   yes   yes  yes   yes   yes       the same; and no file counts as a regular one or a socket
/// getrandom             3.17   yes   yes  yes   yes   yes       OpenSSL's generator
/// MADV_DONTNEED         2.4    yes   yes  yes   yes   yes       idle blocks keep their memory
/// F_DUPFD_CLOEXEC       2.6.24 yes   yes  yes   yes   yes       the table of descriptors grows under load
/// getxattr, fsetxattr   2.4    yes   yes  yes   yes   partly    a file that is replaced loses its access list
/// </code>
/// </remarks>
public static class LinuxOptions
{
    private const int SocketLevel = 1;
    private const int TcpLevel = 6;

    /// <summary><c>SO_RCVBUF</c>. The kernel doubles the value, up to twice <c>rmem_max</c>, and stops autotuning the size.</summary>
    public static Option ReceiveBuffer => new(SocketLevel, 8);

    /// <summary><c>SO_RCVLOWAT</c>.</summary>
    public static Option ReceiveLowWater => new(SocketLevel, 18);

    /// <summary><c>SO_MAX_PACING_RATE</c>, in bytes per second, unsigned.</summary>
    public static Option MaxPacingRate => new(SocketLevel, 47);

    /// <summary><c>SO_MEMINFO</c>.</summary>
    public static Option MemoryInfo => new(SocketLevel, 55);

    /// <summary><c>SO_BINDTOIFINDEX</c>: the index of the only interface that the socket uses.</summary>
    public static Option BoundInterface => new(SocketLevel, 62);

    /// <summary><c>SO_BUF_LOCK</c>: which of the two buffers the kernel must not tune.</summary>
    public static Option BufferLock => new(SocketLevel, 72);

    /// <summary><c>TCP_MAXSEG</c>.</summary>
    public static Option MaxSegment => new(TcpLevel, 2);

    /// <summary><c>TCP_CONGESTION</c>: the algorithm's name.</summary>
    public static Option Congestion => new(TcpLevel, 13);

    /// <summary><c>TCP_NOTSENT_LOWAT</c>.</summary>
    public static Option UnsentLowWater => new(TcpLevel, 25);

    /// <summary><c>TCP_INQ</c>: each <c>recvmsg</c> then reports the unread bytes, in a control message of the same level and name.</summary>
    public static Option UnreadCount => new(TcpLevel, 36);

    /// <summary>False if the system refuses, or the socket is closed.</summary>
    public static bool TrySet(this Socket socket, Option option, int value) => socket.TrySet(option, MemoryMarshal.AsBytes(new ReadOnlySpan<int>(in value)));

    /// <inheritdoc cref="TrySet(Socket, Option, int)"/>
    public static bool TrySet(this Socket socket, Option option, ReadOnlySpan<byte> value)
    {
        try
        {
            return OperatingSystem.IsLinux()
                && SetOption(socket.SafeHandle, option.Level, option.Name, ref MemoryMarshal.GetReference(value), (uint)value.Length) == 0;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Null if the system does not tell, or the socket is closed.</summary>
    public static int? Read(this Socket socket, Option option)
    {
        var value = 0;
        return socket.TryRead(option, new Span<int>(ref value)) ? value : null;
    }

    /// <summary>False unless the system fills <paramref name="values"/>.</summary>
    public static bool TryRead(this Socket socket, Option option, Span<int> values)
    {
        var length = (uint)(values.Length * sizeof(int));
        try
        {
            return OperatingSystem.IsLinux()
                && GetOption(socket.SafeHandle, option.Level, option.Name, ref MemoryMarshal.GetReference(values), ref length) == 0
                && length == values.Length * sizeof(int);
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    [DllImport("libc", EntryPoint = "setsockopt")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetOption(SafeHandle socket, int level, int option, ref byte value, uint length);

    [DllImport("libc", EntryPoint = "getsockopt")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GetOption(SafeHandle socket, int level, int option, ref int value, ref uint length);

    /// <summary>The level and the name that identify an option to the kernel.</summary>
    public readonly record struct Option(int Level, int Name);
}

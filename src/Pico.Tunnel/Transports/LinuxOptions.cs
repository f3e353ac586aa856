using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Pico.Tunnel.Transports;

/// <summary>
/// Sets and reads socket options that only Linux has. Another system, an old kernel or a sandbox may refuse them, which is no error.
/// The socket's own methods would take it for disconnected after a refusal.
/// </summary>
internal static class LinuxOptions
{
    private const int SocketLevel = 1;
    private const int TcpLevel = 6;

    /// <summary><c>SO_RCVBUF</c>. The kernel doubles what it is given, up to twice <c>rmem_max</c>, and stops to tune the size itself.</summary>
    public static Option ReceiveBuffer => new(SocketLevel, 8);

    /// <summary><c>SO_RCVLOWAT</c>.</summary>
    public static Option ReceiveLowWater => new(SocketLevel, 18);

    /// <summary><c>SO_MAX_PACING_RATE</c>, in bytes per second, without a sign.</summary>
    public static Option MaxPacingRate => new(SocketLevel, 47);

    /// <summary><c>SO_MEMINFO</c>, since Linux 4.12.</summary>
    public static Option MemoryInfo => new(SocketLevel, 55);

    /// <summary><c>SO_BUF_LOCK</c>, since Linux 5.14: which of the two buffers the kernel must not tune.</summary>
    public static Option BufferLock => new(SocketLevel, 72);

    /// <summary><c>TCP_MAXSEG</c>.</summary>
    public static Option MaxSegment => new(TcpLevel, 2);

    /// <summary><c>TCP_WINDOW_CLAMP</c>.</summary>
    public static Option WindowClamp => new(TcpLevel, 10);

    /// <summary><c>TCP_CONGESTION</c>: the algorithm's name.</summary>
    public static Option Congestion => new(TcpLevel, 13);

    /// <summary><c>TCP_NOTSENT_LOWAT</c>.</summary>
    public static Option UnsentLowWater => new(TcpLevel, 25);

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

    /// <summary>An option's two numbers.</summary>
    public readonly record struct Option(int Level, int Name);
}

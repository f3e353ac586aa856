using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Pico.Tunnel.Transports;

/// <summary>
/// Keeps a reserve of the process's file descriptors. The kernel always gives the lowest free number, so the number of a new socket tells that all below it are taken.
/// Nothing has to be counted: a socket whose number lies in the reserve of others is closed at once. Only on Linux; elsewhere nothing is refused.
/// </summary>
/// <remarks>Local port numbers have no such reserve, so an agent's connections to a service can use them up.</remarks>
public static class FileDescriptors
{
    private const int OpenFiles = 7; // RLIMIT_NOFILE

    /// <summary>How many the process may have. The first use of this class raises the soft limit to the hard one.</summary>
    public static int Limit { get; } = RaiseLimit();

    /// <summary>About how many sockets of <see cref="SocketPriority.Low"/> fit.</summary>
    public static int ForClients => Room.Free - Room.Reserve;

    /// <summary>False if <paramref name="socket"/>, which is new, has to be closed to keep the reserve.</summary>
    public static bool MayKeep(Socket socket, SocketPriority priority)
    {
        ArgumentNullException.ThrowIfNull(socket);
        return Limit == int.MaxValue || NumberOf(socket) < Limit - (Room.Reserve / 8 * (int)priority);
    }

    /// <summary>True if only a few more sockets of <see cref="SocketPriority.Low"/> fit beside <paramref name="socket"/>, which is new.</summary>
    public static bool AreScarceAt(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        return Limit != int.MaxValue && NumberOf(socket) >= Limit - Room.Reserve - (Room.Reserve / 4);
    }

    private static int NumberOf(Socket socket) => (int)socket.Handle;

    private static int LowestFree()
    {
        if (Limit == int.MaxValue)
            return 0;
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        return NumberOf(socket);
    }

    private static int RaiseLimit()
    {
        var limits = new ulong[2]; // soft, hard
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess || GetLimit(OpenFiles, limits) != 0)
            return int.MaxValue;
        var isRaised = SetLimit(OpenFiles, [limits[1], limits[1]]) == 0;
        return (int)Math.Min(limits[isRaised ? 1 : 0], int.MaxValue);
    }

    [DllImport("libc", EntryPoint = "getrlimit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GetLimit(int resource, [Out] ulong[] limits);

    [DllImport("libc", EntryPoint = "setrlimit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetLimit(int resource, [In] ulong[] limits);

    /// <summary>Measured at its own first use, when the program has opened its files.</summary>
    private static class Room
    {
        public static int Free { get; } = Limit - LowestFree();

        // A third of a small limit, a sixteenth of a large one.
        public static int Reserve { get; } = Math.Max(Math.Min(Free / 3, 256), Free / 16);
    }
}

using System.Net.Sockets;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Relaying;

/// <summary>Sizes a socket's receive buffer, and measures its send queue, on Linux. All sizes include the kernel's own overhead.</summary>
internal static class KernelBuffer
{
    private const int Unlocked = 0;
    private const int ReceiveLocked = 2; // SOCK_RCVBUF_LOCK
    private const int ReceivedAt = 0;    // SK_MEMINFO_RMEM_ALLOC
    private const int SizeAt = 1;        // SK_MEMINFO_RCVBUF
    private const int QueuedAt = 5;      // SK_MEMINFO_WMEM_QUEUED

    /// <summary>What <c>SO_RCVBUF</c> gives at most where <c>rmem_max</c> has its usual value.</summary>
    public const int UsualMax = 416 * 1024;

    /// <summary>On loopback a segment has 64 KiB, and a sender whose segment does not fit into the window waits for a timer.</summary>
    private const int SmallSegment = 4096;

    /// <summary>
    /// Before the handshake, or on a listener: lets a connection begin with a buffer of <paramref name="size"/>.
    /// A size that is locked then would bound the window's scale for good, so an old kernel that cannot unlock it keeps its default.
    /// </summary>
    public static void BeginSmall(Socket socket, int size)
    {
        if (!socket.TrySet(LinuxOptions.BufferLock, Unlocked))
            return;
        socket.TrySet(LinuxOptions.ReceiveBuffer, size / 2);
        socket.TrySet(LinuxOptions.BufferLock, Unlocked);
        socket.TrySet(LinuxOptions.MaxSegment, SmallSegment);
    }

    /// <summary>Gives a connection's buffer about <paramref name="size"/>, and keeps the kernel from tuning it. Returns the size that it has.</summary>
    public static int Resize(Socket socket, int size)
    {
        if (size > UsualMax && socket.TrySet(LinuxOptions.BufferLock, Unlocked))
        {
            // The kernel makes room for a low-water mark up to tcp_rmem, whatever rmem_max is.
            socket.TrySet(LinuxOptions.ReceiveLowWater, size / 2);
            socket.TrySet(LinuxOptions.ReceiveLowWater, 1);
            socket.TrySet(LinuxOptions.BufferLock, ReceiveLocked);
        }
        else
        {
            socket.TrySet(LinuxOptions.ReceiveBuffer, size / 2);
        }

        var actual = SizeOf(socket) ?? size;
        socket.TrySet(LinuxOptions.WindowClamp, actual); // the kernel raises that only with a size of its own choice
        return actual;
    }

    /// <summary>
    /// Gives a buffer that has overflowed some room, up to three times its intended <paramref name="size"/>. Small packets can take more memory than
    /// the window allowed for. The kernel then drops one, and the sender's pauses between its tries grow as long as the stall, and outlast it.
    /// </summary>
    public static void Relieve(Socket socket, int size)
    {
        Span<int> memory = stackalloc int[SizeAt + 1];
        var hasOverflowed = socket.TryRead(LinuxOptions.MemoryInfo, memory) && memory[ReceivedAt] > memory[SizeAt];
        if (hasOverflowed && memory[ReceivedAt] + (size / 2) is var wanted && wanted <= 3 * size)
            Resize(socket, wanted);
    }

    /// <summary>The size of the receive buffer; null if the kernel does not tell.</summary>
    public static int? SizeOf(Socket socket) => socket.Read(LinuxOptions.ReceiveBuffer);

    /// <summary>The memory of what is unsent or unacknowledged; null if the kernel does not tell.</summary>
    public static int? MeasureQueued(Socket socket)
    {
        Span<int> memory = stackalloc int[QueuedAt + 1];
        return socket.TryRead(LinuxOptions.MemoryInfo, memory) ? memory[QueuedAt] : null;
    }
}

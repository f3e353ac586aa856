using System.Net.Sockets;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Relaying;

/// <summary>Sizes a socket's receive buffer, and measures its send queue, on Linux. All sizes include the kernel's own overhead.</summary>
/// <remarks>
/// A larger buffer gives no larger window until the window's clamp rises too. Only a low-water mark raises that safely: see <see cref="LinuxOptions"/>.
/// </remarks>
internal static class KernelBuffer
{
    private const int Unlocked = 0;
    private const int ReceiveLocked = 2; // SOCK_RCVBUF_LOCK
    private const int ReceivedAt = 0;    // SK_MEMINFO_RMEM_ALLOC
    private const int SizeAt = 1;        // SK_MEMINFO_RCVBUF
    private const int QueuedAt = 5;      // SK_MEMINFO_WMEM_QUEUED

    /// <summary>What <c>SO_RCVBUF</c> gives at most where <c>rmem_max</c> has its usual value.</summary>
    public const int UsualMax = 416 * 1024;

    /// <summary>A buffer that has shrunk must hold so many segments, or the sender waits for a timer. Loopback's have 64 KiB.</summary>
    public const int LeastSegments = 3;

    /// <summary>
    /// Sets the initial receive buffer to <paramref name="size"/>. Call it before connecting, or on a listener.
    /// Returns false on old kernels that cannot unlock the size, and does nothing, because a locked size would permanently limit the window scale.
    /// </summary>
    public static bool BeginSmall(Socket socket, int size)
    {
        if (!TryUnlock(socket))
            return false;
        socket.TrySet(LinuxOptions.ReceiveBuffer, size / 2);
        socket.TrySet(LinuxOptions.BufferLock, Unlocked);
        return true;
    }

    /// <summary>Keeps a receive buffer at the size that <see cref="BeginSmall"/> has given it.</summary>
    public static bool TryStopTuning(Socket socket) => socket.TrySet(LinuxOptions.BufferLock, ReceiveLocked);

    /// <summary>
    /// Sets the receive buffer to about <paramref name="size"/>, turns off autotuning, and returns the actual size.
    /// Returns null and leaves autotuning on if the window could never grow afterwards.
    /// </summary>
    public static int? TakeOver(Socket socket, int size)
    {
        var canUnlock = TryUnlock(socket);
        if (!canUnlock)
        {
            // This kernel cannot unlock the size again, and locking freezes the window clamp. So raise the clamp first.
            var before = SizeOf(socket);
            MakeRoom(socket, int.MaxValue);
            if (SizeOf(socket) is not { } after || after == before)
                return null;
        }

        return Lock(socket, size, canUnlock);
    }

    /// <summary>Gives a buffer about <paramref name="size"/>, after <see cref="TakeOver"/>. Returns the size that it has.</summary>
    public static int Resize(Socket socket, int size) => Lock(socket, size, TryUnlock(socket));

    /// <summary>
    /// Enlarges an overflowed buffer, up to three times its intended <paramref name="size"/>. Small packets can use more memory than the window allowed for.
    /// The kernel then drops packets, and the sender's retransmission back-off can far outlast the reader's stall.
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

    /// <summary>The memory of what is received and not read; null if the kernel does not tell.</summary>
    public static int? MeasureReceived(Socket socket)
    {
        Span<int> memory = stackalloc int[ReceivedAt + 1];
        return socket.TryRead(LinuxOptions.MemoryInfo, memory) ? memory[ReceivedAt] : null;
    }

    // gVisor accepts the option and ignores it. Reading it back detects that.
    private static bool TryUnlock(Socket socket) => socket.TrySet(LinuxOptions.BufferLock, Unlocked) && socket.Read(LinuxOptions.BufferLock) == Unlocked;

    private static int Lock(Socket socket, int size, bool isUnlocked)
    {
        if (isUnlocked && size > UsualMax)
        {
            MakeRoom(socket, size / 2);
            socket.TrySet(LinuxOptions.BufferLock, ReceiveLocked);
        }
        else
        {
            // Raise the window clamp generously, so that only the buffer limits the window.
            if (isUnlocked)
                MakeRoom(socket, size);
            socket.TrySet(LinuxOptions.ReceiveBuffer, size / 2);
        }

        return SizeOf(socket) ?? size;
    }

    /// <summary>
    /// Briefly raises the low-water mark, so that the kernel grows an unlocked buffer and its window clamp. The cap is <c>tcp_rmem</c>, not <c>rmem_max</c>.
    /// </summary>
    private static void MakeRoom(Socket socket, int window)
    {
        socket.TrySet(LinuxOptions.ReceiveLowWater, window);
        socket.TrySet(LinuxOptions.ReceiveLowWater, 1);
    }
}

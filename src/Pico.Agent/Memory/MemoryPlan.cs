using Pico.Tunnel.Buffers;

namespace Pico.Agent.Memory;

/// <summary>
/// Divides the heap of an agent or <c>forward</c>, so that memory suffices even if all streams stall at once. Pure.
/// <code>
///   | the program | budgets for windows, replay and reads (at most a quarter of the rest) | each stream's minimum |
/// </code>
/// The parts are fixed, because credit that was granted cannot be taken back when more streams come.
/// Kernel buffers count against the same limit. They share <see cref="Sockets"/> with the streams' actual heap use.
/// </summary>
/// <remarks>Without a memory limit, an agent counts no streams, and refuses new ones only while it uses two thirds of the machine's memory.</remarks>
/// <param name="Heap">The bytes that the heap may have.</param>
/// <param name="IsLimited">True if <paramref name="Heap"/> is a process limit, and not the machine's memory.</param>
internal sealed record MemoryPlan(long Heap, bool IsLimited)
{
    /// <summary>
    /// One stream's memory: the minimum window in small blocks (20 KiB), one read from the service (4 KiB), and the stream and socket objects.
    /// </summary>
    public const int StreamBytes = 32 * 1024;

    /// <summary>A stream to a service with TLS also holds records in both directions, and the state of the TLS library: about 170 KiB in all.</summary>
    public const int TlsStreamBytes = 192 * 1024;

    /// <summary>A listener of <c>PORT=*</c>: its socket, its pending accept, and its target. It comes out of <see cref="Streams"/>.</summary>
    public const int ListenerBytes = 4 * 1024;

    /// <summary>The kernel memory for one listener.</summary>
    public const int KernelListenerBytes = 4 * 1024;

    /// <summary>A replaced tunnel: the state of TLS, and one large block while it receives. It comes out of <see cref="Streams"/>.</summary>
    public const int FormerTunnelBytes = 192 * 1024;

    private const long MiB = 1024 * 1024;

    /// <summary>The program at rest, the tunnels' batches, and the garbage between two collections.</summary>
    private const long ProgramBytes = 8 * MiB;

    /// <summary>The program's code and stacks, and the sockets of its tunnels.</summary>
    private const long OutsideHeap = 8 * MiB;

    /// <summary>The memory for the window, replay and read budgets at full size. Windows count twice, since their blocks can be half empty.</summary>
    private const long FullBudgets = (2 * FullWindows) + FullReplay + FullReads;

    // One stream may use nearly the whole budget, which allows 1 Gbit/s at a 100 ms round trip.
    private const long FullWindows = 20 * MiB;
    private const long FullReplay = 20 * MiB;
    private const long FullReads = 4 * MiB;

    /// <summary>The plan of this process.</summary>
    public static MemoryPlan OfProcess { get; } = new(MemoryReserve.Limit, MemoryReserve.IsLimited);

    /// <summary>The budget for data that slow services have not read, beyond each stream's minimum window.</summary>
    public long Windows => Scale(FullWindows);

    /// <summary>The budget for sent data that is kept for resumes.</summary>
    public long Replay => Scale(FullReplay);

    /// <summary>The budget for reads from services, beyond 4 KiB per stream.</summary>
    public long Reads => Scale(FullReads);

    /// <summary>The memory for streams, at <see cref="StreamBytes"/> or <see cref="TlsStreamBytes"/> each.</summary>
    public long Streams => Usable - Budgets;

    /// <summary>How many listeners fit. With the kernel's part, they leave two fifths of <see cref="Streams"/> to connections.</summary>
    public long Listeners => Streams * 3 / 5 / (ListenerBytes + KernelListenerBytes);

    /// <summary>How many replaced tunnels fit. They leave two fifths of <see cref="Streams"/> to connections.</summary>
    public int FormerTunnels => (int)(Streams * 3 / 5 / FormerTunnelBytes);

    /// <summary>The limit of the whole process, of which the runtime gives the heap three quarters.</summary>
    public long Limit => Heap / 3 * 4;

    /// <summary>The heap and kernel memory that connections may use outside the window, replay and read budgets.</summary>
    public long Sockets => Math.Max(Limit - OutsideHeap - ProgramBytes - Budgets, Streams);

    /// <summary>The part of <see cref="Sockets"/> from which receive buffers grow.</summary>
    public long SocketGrowth => Sockets / 8;

    // A heap that is too small for the plan still carries a few streams.
    private long Usable => Math.Max(Heap - ProgramBytes, 2 * MiB);

    private long Budgets => IsLimited ? Math.Min(Usable / 4, FullBudgets) : FullBudgets;

    private long Scale(long full) => full * Budgets / FullBudgets;
}

using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Pico.Tunnel.Buffers;

namespace Pico.Server.Limits.Memory;

/// <summary>
/// The blocks of Kestrel's pipes and of reads from clients. They have 64 KiB, since Kestrel's own of 4 KiB make a bulk transfer 16 times as many
/// receives. Idle connections hold none, but stalled ones do. So large blocks are borrowed from the process's plan, and small ones follow when that is used up.
/// </summary>
internal sealed class TransportMemory : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    /// <summary>The most that a stream's reservation lets it copy into a pipe at once.</summary>
    private const int LeastPiece = 16 * 1024;

    private static readonly long Budget = MemoryPlan.OfProcess.Blocks;

    /// <summary>The one pool of the process.</summary>
    public static TransportMemory Pool { get; } = new();

    /// <inheritdoc/>
    public override int MaxBufferSize => BlockPool.Clients.MaxBufferSize;

    /// <summary>How much to copy into a client's pipe at once. Pieces shrink before the large blocks run out, so no large one needs small blocks.</summary>
    /// <param name="usual">The size while there are enough.</param>
    public static int LimitPiece(int usual) => BlockPool.Clients.LentBytes < Budget / 8 * 7 ? usual : LeastPiece;

    /// <inheritdoc/>
    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        var isLarge = BlockPool.Clients.LentBytes < Budget || minBufferSize > BlockPool.Small.MaxBufferSize;
        return (isLarge ? BlockPool.Clients : BlockPool.Small).Rent(minBufferSize);
    }

    /// <inheritdoc/>
    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => Pool;

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        // The blocks belong to the process.
    }
}

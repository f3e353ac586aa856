using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Pico.Tunnel.Buffers;

namespace Pico.Server.Node;

/// <summary>
/// The memory of Kestrel's transport, in blocks of 32 KiB. Kestrel's own of 4 KiB make a bulk transfer eight times as many receives, each with its
/// wake-up. A connection that waits holds no block, so larger ones cost idle connections nothing. One pool for all.
/// </summary>
internal sealed class TransportMemory : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    /// <summary>Where blocks come from, unless a writer asks for a larger one.</summary>
    public BlockPool Usual { get; set; } = BlockPool.Medium;

    /// <inheritdoc/>
    public override int MaxBufferSize => BlockPool.Large.MaxBufferSize;

    /// <inheritdoc/>
    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    /// <inheritdoc/>
    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => (minBufferSize <= Usual.MaxBufferSize ? Usual : BlockPool.Large).Rent(minBufferSize);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
    }
}

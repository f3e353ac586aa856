using Pico.Tunnel.Buffers;

namespace Pico.Tests.Tunnel.Tls;

/// <summary>Counts what the whole process makes.</summary>
[Collection(nameof(Alone))]
public sealed class HandshakeMemoryTests
{
    /// <summary>An agent that looks for another node is refused again and again: on neither side may that leave a block to the garbage collector each time.</summary>
    [Fact]
    public async Task Handshake_NotAdmitted_KeepsNoMemory()
    {
        const int Times = 2000;
        var before = BlockPool.Large.Made;
        for (var i = 0; i < Times; i++)
            await TunnelConnectionTests.RefuseAsync();
        Assert.InRange(BlockPool.Large.Made - before, 0, Times / 2);
    }
}

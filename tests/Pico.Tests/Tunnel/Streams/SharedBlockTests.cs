using System.Buffers;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Buffers;

namespace Pico.Tests.Tunnel.Streams;

/// <summary>A stream keeps large data in the block into which its tunnel has received it.</summary>
public sealed class SharedBlockTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public void Block_ThatIsShared_ReturnsToItsPoolWithItsLastUser()
    {
        using var pool = new BlockPool(blockSize: 16, maxKept: 4);
        var block = pool.Rent();
        Assert.True(block.TryShare() && block.TryShare());

        block.Dispose();
        block.Dispose();
        Assert.Equal(0, pool.Warm);

        block.Dispose();
        Assert.Same(block, pool.Rent());
        Assert.False(block.IsShared);
    }

    [Fact]
    public void Pool_SharesOnlySoManyBlocks_AndAnAbandonedOneFreesItsPlace()
    {
        using var pool = new BlockPool(blockSize: 16, maxKept: 4);
        var shared = Enumerable.Range(0, BlockPool.MaxShared).Select(_ => pool.Rent()).ToList();
        Assert.All(shared, block => Assert.True(block.TryShare()));
        var another = pool.Rent();
        Assert.False(another.TryShare());

        shared[0].Abandon();
        shared[0].Dispose();

        Assert.Equal(0, pool.Warm);
        Assert.True(another.TryShare());
    }

    [Fact(Timeout = 120_000)]
    public async Task Streams_ThatAreReadLate_KeepTheirBytes_WhileTheTunnelReceivesMore()
    {
        var random = TestSeed.CreateRandom();
        await using var pair = await TunnelPair.CreateAsync();
        List<(TunnelStream Stream, byte[] Sent)> unread = [];
        for (var i = 0; i < 3 * BlockPool.MaxShared; i++)
        {
            var (writer, reader) = await pair.OpenAsync(TestContext.Current.CancellationToken);
            var sent = new byte[60_000];
            random.NextBytes(sent);
            // Large pieces are shared, and the small ones between them are copied.
            for (var rest = sent.AsMemory(); !rest.IsEmpty;)
            {
                var length = Math.Min(rest.Length, random.Next(2) == 0 ? random.Next(1, 100) : random.Next(8_000, 40_000));
                await writer.WriteAsync(rest[..length], Stop);
                rest = rest[length..];
            }

            writer.CompleteOutput();
            unread.Add((reader, sent));
        }

        foreach (var (stream, sent) in unread)
        {
            await using var reader = stream;
            var read = await reader.Input.ReadAtLeastAsync(sent.Length + 1, Stop);
            Assert.Equal(sent, read.Buffer.ToArray());
            reader.Input.AdvanceTo(read.Buffer.End);
        }
    }
}

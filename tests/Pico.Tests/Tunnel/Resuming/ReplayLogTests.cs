using Pico.Tunnel.Buffers;
using Pico.Tunnel.Resuming;

namespace Pico.Tests.Tunnel.Resuming;

public sealed class ReplayLogTests
{
    private const int MiB = 1024 * 1024;

    [Theory]
    [InlineData(new int[0], 2)]
    [InlineData(new[] { 1 }, 2)]
    [InlineData(new[] { 100 }, 23)]
    [InlineData(new[] { 300, 100, 2000 }, 23)]
    [InlineData(new[] { 2000 }, 32)]
    public void Log_HoldsWhatAGigabitNeeds_ForTheQuickestRoundTrip(int[] milliseconds, int mebibytes)
    {
        var log = new ReplayLog(new ReplayBudget(256 * MiB));
        foreach (var roundTrip in milliseconds)
            log.RecordRoundTrip(TimeSpan.FromMilliseconds(roundTrip));

        Assert.Equal(mebibytes, Fill(log) / MiB);
    }

    [Fact]
    public void Log_AfterAResumeOverALongerPath_HoldsMore()
    {
        var log = new ReplayLog(new ReplayBudget(256 * MiB));
        log.RecordRoundTrip(TimeSpan.FromMilliseconds(1));

        log.ForgetRoundTrip();
        log.RecordRoundTrip(TimeSpan.FromMilliseconds(100));

        Assert.Equal(23, Fill(log) / MiB);
    }

    [Fact]
    public void Log_ThatHasOnlyAPing_HoldsLittle_AndGivesItBackWithWhatFollows()
    {
        var log = new ReplayLog(new ReplayBudget(256 * MiB));
        using var batch = BlockPool.Large.Rent();
        new Random(1).NextBytes(batch.Bytes);

        log.Add(batch, 0, 16);
        Assert.Equal(128, log.Held);
        log.Add(batch, 16, 300);
        log.Add(batch, 300, 10_000);

        var read = new byte[10_000];
        Assert.Equal(read.Length, log.Read(0, read));
        Assert.Equal(batch.Bytes[..read.Length], read);
        log.Trim(log.End);
        Assert.Equal(0, log.Held);
    }

    private static long Fill(ReplayLog log)
    {
        var pool = new BlockPool(BlockPool.Large.MaxBufferSize, maxKept: 0);
        while (log.HasRoom)
            log.Add(pool.Rent(), 0, pool.MaxBufferSize);
        return log.Held;
    }
}

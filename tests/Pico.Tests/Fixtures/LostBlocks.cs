using Pico.Tunnel.Buffers;

namespace Pico.Tests.Fixtures;

/// <summary>Finds blocks that do not return to their pool. It counts for the whole process, so its tests belong to the collection <see cref="Alone"/>.</summary>
internal static class LostBlocks
{
    private const int Rounds = 100;

    private static readonly BlockPool[] Pools = [BlockPool.Small, BlockPool.Medium, BlockPool.Large, BlockPool.Clients];

    /// <summary>Repeats <paramref name="round"/>, and fails if the pools have to make new blocks again and again.</summary>
    public static async Task AssertNoneAsync(Func<CancellationToken, Task> round)
    {
        var cancel = TestContext.Current.CancellationToken;
        Array.ForEach(Array.FindAll(Pools, pool => !pool.CountsLoans), pool => pool.Clear());
        await RunAsync(); // fills the pools
        var before = Pools.Sum(pool => pool.Made);

        for (var i = 0; i < Rounds; i++)
            await RunAsync();

        // A round that overlaps with the end of the one before it needs some more.
        Assert.InRange(Pools.Sum(pool => pool.Made) - before, 0, Rounds / 2);

        Task RunAsync() => round(cancel).WaitAsync(TimeSpan.FromMinutes(1), PacedClock.Shared, cancel);
    }
}

namespace Pico.Tests;

/// <summary>
/// Asserts that warm code allocates nothing, by waiting for a round without allocations. The runtime itself allocates now and then, on whatever thread is there.
/// Code also allocates until it is optimized, which happens in the background and takes long on a busy machine.
/// </summary>
internal static class Allocations
{
    private const int CallsOnThread = 1000;
    private const int Exchanges = 4000;

    // Timers and the test runner allocate as time passes. On a busy machine only a short round fits between them.
    private const int Round = 100;

    // The smallest object has 24 bytes. The pools and caches of the runtime are shared by threads and refilled now and then.
    private const double LessThanAnObject = 16;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary><paramref name="call"/> allocates nothing on this thread.</summary>
    public static void AssertNone(Action call)
    {
        using var deadline = new CancellationTokenSource(Patience, TimeProvider.System);
        var allocated = long.MaxValue;
        while (allocated > 0 && !deadline.IsCancellationRequested)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            for (var i = 0; i < CallsOnThread; i++)
                call();
            allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        }

        Assert.Equal(0, allocated);
    }

    /// <summary>
    /// Not one object per exchange is allocated in the whole process, both ends and the test included, when <paramref name="exchange"/> runs as many of them as it is told to. For the collection
    /// <see cref="Alone"/> only.
    /// </summary>
    public static async Task AssertNoneAsync(Func<int, Task> exchange, ITestOutputHelper output)
    {
#if DEBUG
        Assert.Skip("Debug builds make objects of state machines: run the tests with -c Release.");
#endif
        using var deadline = new CancellationTokenSource(Patience, TimeProvider.System);
        var (perExchange, rounds, shown) = (double.MaxValue, 0, 0);
        while (shown < Exchanges && (perExchange <= LessThanAnObject || !deadline.IsCancellationRequested))
        {
            var before = GC.GetTotalAllocatedBytes(precise: true);
            await exchange(Round);
            perExchange = (double)(GC.GetTotalAllocatedBytes(precise: true) - before) / Round;
            rounds++;
            if (perExchange > LessThanAnObject)
                continue;
            shown += Round;
            deadline.CancelAfter(Patience);
        }

        output.WriteLine($"{perExchange:0.000} bytes allocated per exchange in the last of {rounds} rounds");
        Assert.InRange(perExchange, 0, LessThanAnObject);
    }
}

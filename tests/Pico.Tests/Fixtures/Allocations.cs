namespace Pico.Tests.Fixtures;

/// <summary>
/// Asserts that warm code allocates nothing, by waiting for a round without allocations. The runtime itself allocates now and then, on whatever thread is there.
/// Code also allocates until it is optimized, which happens in the background and takes long on a busy machine.
/// </summary>
internal static class Allocations
{
    private const int CallsOnThread = 1000;
    private const int Exchanges = 4000;
    private const int Batch = 100;

    // The smallest object has 24 bytes. The pools and caches of the runtime are shared by threads and refilled now and then.
    private const double LessThanAnObject = 16;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    // What else is in the process allocates as time passes, so a busy machine gets rounds of fewer exchanges.
    private static readonly TimeSpan LongestRound = TimeSpan.FromMilliseconds(500);

    /// <summary><paramref name="call"/> allocates nothing on this thread.</summary>
    public static void AssertNone(Action call)
    {
        using var deadline = new CancellationTokenSource(Patience, PacedClock.Shared);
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
        var time = PacedClock.Shared;
        var (perExchange, least, rounds, shown, lastShown) = (double.MaxValue, double.MaxValue, 0, 0, time.GetTimestamp());
        do
        {
            var (start, before, count) = (time.GetTimestamp(), GC.GetTotalAllocatedBytes(precise: true), 0);
            for (; count == 0 || (count < Exchanges && time.GetElapsedTime(start) < LongestRound); count += Batch)
                await exchange(Batch);
            perExchange = (double)(GC.GetTotalAllocatedBytes(precise: true) - before) / count;
            least = Math.Min(least, perExchange);
            rounds++;
            if (perExchange <= LessThanAnObject)
                (shown, lastShown) = (shown + count, time.GetTimestamp());
        }
        while (shown < Exchanges && (perExchange <= LessThanAnObject || time.GetElapsedTime(lastShown) < Patience));

        output.WriteLine($"{perExchange:0.000} bytes allocated per exchange in the last of {rounds} rounds, {least:0.000} in the best; {shown} exchanges were in rounds below the limit");
        Assert.InRange(perExchange, 0, LessThanAnObject);
    }
}

using Pico.Options;
using Pico.Tunnel.Buffers;

namespace Pico.AgentCommands;

/// <summary>
/// Gives memory of this process back that it does not need any more: an agent beside every pod is counted in megabytes, and the garbage collector has no reason to run in a
/// process that allocates nothing.
/// </summary>
internal static class IdleMemory
{
    /// <summary>How often it is looked at after work.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>At rest it is looked at as often as the tunnels are probed, so that one wake-up serves both.</summary>
    private static readonly TimeSpan RestInterval = TimeSpan.FromSeconds(5);

    /// <summary>Less than this between two looks is what an idle agent allocates.</summary>
    private const long IdleBytes = 32 * 1024;

    /// <summary>Less garbage than this is worth no collection.</summary>
    private const long MinGarbageBytes = 512 * 1024;

    /// <summary>
    /// Collects at once what the start has left, and then until the result is disposed of: trims the pools of blocks,
    /// and collects when the process has come to rest. A collection takes some milliseconds, while nothing runs.
    /// </summary>
    public static ITimer Watch(TimeProvider time)
    {
        var collected = Collect();
        var last = collected;
        ITimer? timer = null;
        timer = TimerThread.For(time).CreateTimer(_ => Poll(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        timer.Change(Interval, Timeout.InfiniteTimeSpan);
        return timer;

        void Poll()
        {
            BlockPool.TrimAll();
            var allocated = GC.GetTotalAllocatedBytes();
            var isAtRest = allocated - last < IdleBytes;
            if (isAtRest && allocated - collected >= MinGarbageBytes)
                collected = Collect();
            last = allocated;
            timer!.Change(isAtRest ? RestInterval : Interval, Timeout.InfiniteTimeSpan);
        }
    }

    private static long Collect()
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        return GC.GetTotalAllocatedBytes();
    }
}

using System.Runtime.InteropServices;
using Pico.Core;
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

    /// <summary>An idle agent allocates less than this, even as a sidecar that polls files and answers probes.</summary>
    private const long IdleBytesPerSecond = 16 * 1024;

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
        var lastAt = time.GetTimestamp();
        ITimer? timer = null;
        timer = TimerThread.For(time).CreateTimer(_ => Poll(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        timer.Change(Interval, Timeout.InfiniteTimeSpan);
        return timer;

        void Poll()
        {
            BlockPool.TrimAll();
            var allocated = GC.GetTotalAllocatedBytes();
            var isAtRest = allocated - last < IdleBytesPerSecond * time.GetElapsedTime(lastAt).TotalSeconds;
            if (isAtRest && allocated - collected >= MinGarbageBytes)
                collected = Collect();
            last = allocated;
            lastAt = time.GetTimestamp();
            if (isAtRest)
                TimerThread.ChangeInStep(timer!, RestInterval);
            else
                timer!.Change(Interval, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Returns the free pages of <c>malloc</c>. glibc returns only the end of a heap by itself, so the peak of TLS connections would stay.</summary>
    internal static void TrimNativeHeap()
    {
        if (!OperatingSystem.IsLinux())
            return;
        try
        {
            _ = MallocTrim(0);
        }
        catch (Exception e) when (e is EntryPointNotFoundException or DllNotFoundException)
        {
            // musl has no such call, and needs none.
        }
    }

    private static long Collect()
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        TrimNativeHeap();
        return GC.GetTotalAllocatedBytes();
    }

    [DllImport("libc", EntryPoint = "malloc_trim")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int MallocTrim(nuint padding);
}

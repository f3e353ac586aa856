using System.Globalization;
using Microsoft.Win32.SafeHandles;

namespace Pico.TestSupport;

/// <summary>
/// Measures how much processor time each thread of this process gets that has work. One thread calls it.
/// It allocates only when threads come or go, because some tests count the allocations of the whole process.
/// </summary>
/// <remarks>
/// A heartbeat through the thread pool would not do: an idle thread of the pool answers it at once, while another still compiles the code for a handshake.
/// So this class asks the kernel which threads can run. Outside Linux, it sees only the pool's queue.
/// </remarks>
internal sealed class ProcessorShare
{
    /// <summary>In a thread's file <c>stat</c>, the number of the process's threads stands so many fields behind the state.</summary>
    private const int ThreadCountField = 17;

    private readonly List<SafeFileHandle> _threads = [];
    private readonly byte[] _line = new byte[1024];
    private long _measuredAt = TimeProvider.System.GetTimestamp();
    private TimeSpan _used = Environment.CpuUsage.TotalTime;

    /// <summary>Gives the share of a processor that each thread with work has had since the last call; 1 if no other thread has work.</summary>
    public double Measure()
    {
        var (now, used) = (TimeProvider.System.GetTimestamp(), Environment.CpuUsage.TotalTime);
        var processors = (used - _used) / (TimeProvider.System.GetElapsedTime(_measuredAt, now) + TimeSpan.FromTicks(1));
        (_measuredAt, _used) = (now, used);
        var others = OperatingSystem.IsLinux() ? Math.Max(CountRunnable() - 1, 0) : 0;
        var withWork = others + Math.Min(ThreadPool.PendingWorkItemCount, 1);
        return withWork == 0 ? 1 : Math.Clamp(processors / withWork, 0, 1);
    }

    private int CountRunnable()
    {
        try
        {
            if (_threads.Count == 0 || ReadThreadCount() != _threads.Count)
                OpenThreads();
            var runnable = 0;
            foreach (var thread in _threads)
                runnable += ReadFields(thread)[0] is (byte)'R' or (byte)'D' ? 1 : 0; // D: it waits for the disk
            return runnable;
        }
        catch (IOException)
        {
            // A thread has just ended. All count as runnable this once, which errs towards a slow clock.
            var known = _threads.Count;
            CloseThreads();
            return known;
        }
    }

    private int ReadThreadCount()
    {
        var fields = ReadFields(_threads[0]);
        for (var field = 0; field < ThreadCountField; field++)
            fields = fields[(fields.IndexOf((byte)' ') + 1)..];
        return int.Parse(fields[..fields.IndexOf((byte)' ')], CultureInfo.InvariantCulture);
    }

    /// <summary>Gives the fields behind the thread's name, which may have spaces. The first is the state.</summary>
    private ReadOnlySpan<byte> ReadFields(SafeFileHandle thread)
    {
        var line = _line.AsSpan(0, RandomAccess.Read(thread, _line, fileOffset: 0));
        return line[(line.LastIndexOf((byte)')') + 2)..];
    }

    private void OpenThreads()
    {
        CloseThreads();
        foreach (var folder in Directory.EnumerateDirectories("/proc/self/task"))
            _threads.Add(File.OpenHandle($"{folder}/stat"));
    }

    private void CloseThreads()
    {
        _threads.ForEach(static thread => thread.Dispose());
        _threads.Clear();
    }
}

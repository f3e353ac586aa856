using System.Runtime.InteropServices;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>Holds a process to a share of a core, as a container's limit does: it stops the process whenever that has used more.</summary>
internal sealed class CpuLimit : IDisposable
{
    private const int Continue = 18; // SIGCONT
    private const int Stop = 19; // SIGSTOP

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);

    /// <summary>A share that was not used within this time is lost.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);

    private readonly Thread _thread;
    private volatile bool _isDisposed;

    /// <summary>Dispose of it before the process ends.</summary>
    public CpuLimit(int processId, double cores, TimeProvider time)
    {
        _thread = new Thread(() => Run(processId, cores, time)) { IsBackground = true, Name = "CPU limit" };
        _thread.Start();
    }

    public void Dispose()
    {
        _isDisposed = true;
        _thread.Join();
    }

    private static TimeSpan? ReadCpu(int processId)
    {
        var clock = (~processId << 3) | 2; // as clock_getcpuclockid(3) gives it
        var value = new long[2];
        return GetTime(clock, value) == 0 ? TimeSpan.FromSeconds(value[0]) + TimeSpan.FromTicks(value[1] / TimeSpan.NanosecondsPerTick) : null;
    }

    [DllImport("libc", EntryPoint = "clock_gettime")]
    private static extern int GetTime(int clock, [Out] long[] secondsAndNanoseconds);

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Signal(int processId, int signal);

    private void Run(int processId, double cores, TimeProvider time)
    {
        // On a busy machine an ordinary thread would leave the process stopped for too long.
        _ = Libc.TryRunInRealTime();
        var (debt, used, at) = (TimeSpan.Zero, ReadCpu(processId).GetValueOrDefault(), time.GetTimestamp());
        while (!_isDisposed && ReadCpu(processId) is { } nowUsed)
        {
            var now = time.GetTimestamp();
            debt += nowUsed - used - (cores * time.GetElapsedTime(at, now));
            (used, at) = (nowUsed, now);
            if (debt < -cores * Period)
                debt = -cores * Period;
            if (debt > TimeSpan.Zero && Signal(processId, Stop) == 0)
            {
                Libc.Wait([], debt / cores);
                _ = Signal(processId, Continue);
            }

            Libc.Wait([], Interval);
        }
    }
}

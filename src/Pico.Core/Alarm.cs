using System.Runtime.InteropServices;

namespace Pico.Core;

/// <summary>
/// Wakes one thread at a time that any thread can change. On Linux it is a <c>timerfd</c>, which can be postponed without waking that thread.
/// It lasts as long as the process.
/// </summary>
internal abstract class Alarm
{
    /// <summary>A later time rings after this long.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromDays(1);

    /// <summary>Returns the best alarm that the system has.</summary>
    public static Alarm Create() => KernelAlarm.TryCreate() ?? (Alarm)new MonitorAlarm();

    /// <summary>Replaces the earlier time.</summary>
    public void Set(TimeSpan delay) => Ring(TimeSpan.FromTicks(Math.Clamp(delay.Ticks, 1, Longest.Ticks)));

    /// <summary>Returns at that time, or earlier.</summary>
    public abstract void Wait();

    /// <summary>Sets a positive <paramref name="delay"/>.</summary>
    protected abstract void Ring(TimeSpan delay);

    private sealed class MonitorAlarm : Alarm
    {
        private readonly object _gate = new();
        private TimeSpan _delay; // under _gate

        public override void Wait()
        {
            lock (_gate)
                Monitor.Wait(_gate, (int)Math.Ceiling(_delay.TotalMilliseconds));
        }

        protected override void Ring(TimeSpan delay)
        {
            lock (_gate)
            {
                _delay = delay;
                Monitor.Pulse(_gate);
            }
        }
    }

    private sealed class KernelAlarm(int descriptor) : Alarm
    {
        private const int Monotonic = 1;         // CLOCK_MONOTONIC
        private const int CloseOnExec = 0x80000; // TFD_CLOEXEC

        public static KernelAlarm? TryCreate()
        {
            var descriptor = OperatingSystem.IsLinux() && Environment.Is64BitProcess ? CreateTimer(Monotonic, CloseOnExec) : -1;
            return descriptor < 0 ? null : new(descriptor);
        }

        public override void Wait() => _ = Read(descriptor, out _, sizeof(long));

        protected override void Ring(TimeSpan delay)
        {
            var (seconds, ticks) = Math.DivRem(delay.Ticks, TimeSpan.TicksPerSecond);
            Span<long> periodAndDelay = [0, 0, seconds, ticks * TimeSpan.NanosecondsPerTick];
            _ = SetTime(descriptor, 0, ref periodAndDelay[0], 0);
        }

        [DllImport("libc", EntryPoint = "timerfd_create")]
        [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
        private static extern int CreateTimer(int clock, int flags);

        [DllImport("libc", EntryPoint = "timerfd_settime")]
        [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
        private static extern int SetTime(int descriptor, int flags, ref long times, nint former);

        [DllImport("libc", EntryPoint = "read")]
        [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
        private static extern nint Read(int descriptor, out long count, nint size);
    }
}

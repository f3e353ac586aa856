using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Pico.TestSupport.Lines;

/// <summary>The system calls that lines and benchmarks need and .NET lacks. The numbers are those of Linux on x64 and arm64.</summary>
public static class Libc
{
    private const int NetworkNamespace = 0x40000000; // CLONE_NEWNET
    private const int TunFileFlags = 0x2 | 0x800 | 0x80000; // O_RDWR, O_NONBLOCK, O_CLOEXEC
    private const int TunSetInterface = 0x400454ca; // TUNSETIFF
    private const short BareIpPackets = 0x1 | 0x1000; // IFF_TUN, IFF_NO_PI
    private const int InterfaceRequestSize = 40;
    private const int InterfaceNameSize = 16;
    private const int FirstInFirstOut = 1 | 0x40000000; // SCHED_FIFO, SCHED_RESET_ON_FORK
    private const short Readable = 1; // POLLIN

    /// <summary>Moves the calling thread into a network namespace.</summary>
    public static void Enter(SafeFileHandle space) => Check(SetNamespace(space, NetworkNamespace), "setns");

    /// <summary>Makes a TUN device in the calling thread's namespace. It lasts as long as the handle.</summary>
    public static SafeFileHandle OpenTun(string name)
    {
        var device = new SafeFileHandle(Check(Open("/dev/net/tun\0"u8.ToArray(), TunFileFlags), "open /dev/net/tun"), ownsHandle: true);
        var request = new byte[InterfaceRequestSize];
        Encoding.ASCII.GetBytes(name, request);
        BitConverter.TryWriteBytes(request.AsSpan(InterfaceNameSize), BareIpPackets);
        Check(Control(device, TunSetInterface, request), "TUNSETIFF");
        return device;
    }

    /// <summary>Lets the calling thread run before all ordinary ones. False if the system refuses.</summary>
    public static bool TryRunInRealTime()
    {
        var priority = 1;
        return SetScheduler(0, FirstInFirstOut, ref priority) == 0;
    }

    /// <summary>Waits until one of <paramref name="watched"/> can be read, a signal comes, or <paramref name="time"/> is over.</summary>
    public static void Wait(Watch[] watched, TimeSpan time)
    {
        var timeout = new TimeSpec(time.Ticks / TimeSpan.TicksPerSecond, time.Ticks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick);
        _ = Poll(watched, (nuint)watched.Length, in timeout, signals: 0);
    }

    /// <summary>The CPU that all threads of a process have used, also those that have ended.</summary>
    public static TimeSpan ReadCpu(int processId)
    {
        if (GetCpuClock(processId, out var clock) is not 0 and var error)
            throw new Win32Exception(error);
        Check(GetTime(clock, out var time), "clock_gettime");
        return TimeSpan.FromSeconds(time.Seconds) + TimeSpan.FromTicks(time.Nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    /// <summary>Takes one packet, and gives its size; -1 if none waits.</summary>
    [DllImport("libc", EntryPoint = "read")]
    public static extern nint Read(SafeFileHandle device, [Out] byte[] packet, nint capacity);

    /// <summary>Hands one packet to the kernel; -1 if the device is down.</summary>
    [DllImport("libc", EntryPoint = "write")]
    public static extern nint Write(SafeFileHandle device, byte[] packet, nint size);

    private static int Check(int result, string call) =>
        result >= 0 ? result : throw new Win32Exception($"{call}: {Marshal.GetLastPInvokeErrorMessage()}");

    [DllImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static extern int GetCpuClock(int processId, out int clock);

    [DllImport("libc", EntryPoint = "clock_gettime", SetLastError = true)]
    private static extern int GetTime(int clock, out TimeSpec time);

    [DllImport("libc", EntryPoint = "setns", SetLastError = true)]
    private static extern int SetNamespace(SafeFileHandle space, int kind);

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static extern int Control(SafeFileHandle device, nuint request, [In, Out] byte[] argument);

    [DllImport("libc", EntryPoint = "sched_setscheduler")]
    private static extern int SetScheduler(int thread, int policy, ref int priority);

    [DllImport("libc", EntryPoint = "ppoll")]
    private static extern int Poll([In, Out] Watch[] watched, nuint count, in TimeSpec timeout, nint signals);

    /// <summary>A <c>struct pollfd</c>.</summary>
    public readonly record struct Watch(int Descriptor, short Events, short Happened)
    {
        /// <summary>Watches for something to read. The device must outlive the watch.</summary>
        public static Watch Of(SafeFileHandle device) => new((int)device.DangerousGetHandle(), Readable, 0);
    }

    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}

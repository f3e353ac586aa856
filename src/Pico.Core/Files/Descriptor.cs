using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pico.Core.Files;

/// <summary>
/// Writes to a file descriptor, and reports every failure. .NET's console stream ignores a closed pipe. Its file stream does not report
/// partial writes, and keeps its own position, so it overwrites the lines of other processes.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class Descriptor
{
    private const int Interrupted = 4; // EINTR
    private const int WouldBlock = 11; // EAGAIN
    private const int GetDescriptorFlags = 1; // F_GETFD
    private const int ReadOnly = 0; // O_RDONLY
    private const int ReadWrite = 2; // O_RDWR
    private const int SetFlags = 4; // F_SETFL
    private const int Append = 0x400; // O_APPEND
    private const short Writable = 4; // POLLOUT

    /// <summary>Standard output, which stays open when the handle is disposed.</summary>
    public static SafeFileHandle StandardOutput() => new(1, ownsHandle: false);

    /// <summary>
    /// Opens <c>/dev/null</c> for each closed standard descriptor. Standard output is opened read-only, so that writes fail instead of vanishing.
    /// </summary>
    public static void FillStandard()
    {
        // A new descriptor gets the lowest free number, so opening in ascending order fills the closed one.
        for (var number = 0; number <= 2; number++)
        {
            using var handle = new SafeFileHandle(number, ownsHandle: false);
            if (Control(handle, GetDescriptorFlags, 0) < 0)
                _ = Open(ref MemoryMarshal.GetReference("/dev/null\0"u8), number == 1 ? ReadOnly : ReadWrite);
        }
    }

    /// <summary>Makes each write go to the file's end, whoever else writes to it or cuts it off.</summary>
    public static void AlwaysAppend(SafeFileHandle file) => _ = Control(file, SetFlags, Append);

    /// <summary>Writes some of <paramref name="bytes"/>, and returns how many. Blocks for a slow reader. Throws <see cref="IOException"/>.</summary>
    public static int WriteSome(SafeFileHandle file, ReadOnlySpan<byte> bytes)
    {
        while (true)
        {
            var written = Write(file, ref MemoryMarshal.GetReference(bytes), bytes.Length);
            if (written >= 0)
                return (int)written;
            var error = Marshal.GetLastPInvokeError();
            if (error is not (Interrupted or WouldBlock))
                throw new IOException(Marshal.GetPInvokeErrorMessage(error));

            // A parent such as Node.js hands over a non-blocking pipe, so wait until it is writable.
            var request = new PollRequest { Descriptor = (int)file.DangerousGetHandle(), Events = Writable };
            _ = Poll(ref request, 1, Timeout.Infinite);
        }
    }

    /// <summary>Blocks until the reader of standard output has closed its end, which for a file is never. False if the system cannot tell.</summary>
    public static bool WaitUntilOutputCloses()
    {
        // Without events to wait for, poll reports only an error or a hang-up.
        var request = new PollRequest { Descriptor = 1 };
        while (Poll(ref request, 1, Timeout.Infinite) < 0)
        {
            if (Marshal.GetLastPInvokeError() != Interrupted)
                return false;
        }

        return true;
    }

    [DllImport("libc", EntryPoint = "write", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Write(SafeFileHandle file, ref byte bytes, nint count);

    [DllImport("libc", EntryPoint = "fcntl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Control(SafeFileHandle file, int command, int flags);

    [DllImport("libc", EntryPoint = "open")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Open(ref byte path, int flags);

    [DllImport("libc", EntryPoint = "poll", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Poll(ref PollRequest request, nuint count, int milliseconds);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollRequest
    {
        public int Descriptor;
        public short Events;
        public short ReturnedEvents;
    }
}

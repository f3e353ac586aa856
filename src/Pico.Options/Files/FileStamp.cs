using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Pico.Options.Files;

/// <summary>What the kernel remembers of the regular file that a path leads to. Writing or replacing the file gives another stamp.</summary>
/// <param name="Device">The file system.</param>
/// <param name="Inode">The file in it.</param>
/// <param name="ChangedAt">The last change of its content or its rights.</param>
public readonly record struct FileStamp(ulong Device, ulong Inode, DateTimeOffset ChangedAt)
{
    private const long OpenAt2 = 437; // the same on all processors; glibc has no function for it
    private const ulong OnlyPath = 0x200000 | 0x80000; // O_PATH | O_CLOEXEC
    private const ulong OnlyFromCache = 0x20; // RESOLVE_CACHED

    // musl has it only since 1.2.5.
    private static readonly bool HasStatx = OperatingSystem.IsLinux() && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "statx", out _);

    /// <summary>A second change within this time could get the same stamp. The kernel's clock is coarse, and some file systems count in seconds.</summary>
    private TimeSpan Resolution => ChangedAt.Ticks % TimeSpan.TicksPerSecond == 0 ? TimeSpan.FromSeconds(2) : TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Never waits for a disk or a network, so a socket's thread may call it. Null if the kernel would have to wait, if there is no regular file,
    /// or if that has only just changed. Always null before Linux 5.12, and on other systems.
    /// </summary>
    public static FileStamp? TryTake(string path)
    {
        if (!HasStatx)
            return null;
        ulong[] how = [OnlyPath, 0, OnlyFromCache];
        var descriptor = Call(OpenAt2, FileKind.CurrentFolder, Encoding.UTF8.GetBytes(path + '\0'), how, how.Length * sizeof(ulong));
        if (descriptor < 0)
            return null;
        using var file = new SafeFileHandle(descriptor, ownsHandle: true);
        return FileKind.StampOf((int)descriptor) is { } stamp && TimeProvider.System.GetUtcNow() - stamp.ChangedAt >= stamp.Resolution ? stamp : null;
    }

    [DllImport("libc", EntryPoint = "syscall")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Call(long number, long folder, byte[] path, ulong[] how, long size);
}

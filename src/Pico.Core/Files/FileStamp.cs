using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Pico.Core.Files;

/// <summary>Identifies one version of a regular file by the kernel's cached metadata. Writing or replacing the file changes the stamp.</summary>
/// <param name="Device">The file system.</param>
/// <param name="Inode">The file's inode number.</param>
/// <param name="ChangedAt">The last change of its content or permissions (ctime).</param>
public readonly record struct FileStamp(ulong Device, ulong Inode, DateTimeOffset ChangedAt)
{
    private const long OpenAt2 = 437; // the syscall number on all architectures; glibc has no wrapper
    private const ulong OnlyPath = 0x200000 | 0x80000; // O_PATH | O_CLOEXEC
    private const ulong OnlyFromCache = 0x20; // RESOLVE_CACHED
    private const int StatFsWords = 15; // struct statfs begins with the file system's type

    // musl has statx only since 1.2.5, so check that libc exports it.
    private static readonly bool HasStatx = OperatingSystem.IsLinux() && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "statx", out _);

    /// <summary>The types of ext4, XFS, Btrfs, ZFS, tmpfs, ramfs and overlayfs.</summary>
    private static ReadOnlySpan<long> LocalFileSystems => [0xEF53, 0x58465342, 0x9123683E, 0x2FC12FC1, 0x01021994, 0x858458F6, 0x794C7630];

    /// <summary>A second change within this time could get the same stamp. The kernel's clock is coarse, and some file systems count in seconds.</summary>
    private TimeSpan Resolution => ChangedAt.Ticks % TimeSpan.TicksPerSecond == 0 ? TimeSpan.FromSeconds(2) : TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Reads the stamp without blocking, so a socket thread may call this.
    /// Returns null if the kernel would have to wait for I/O, the path is not a regular file, or the file has only just changed.
    /// Always null before Linux 5.12, and on other systems.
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

    /// <summary>
    /// True if <paramref name="path"/> is on a file system that only this kernel writes to, so that its stamp shows each change at once. This call may block.
    /// </summary>
    public static bool IsLocal(string path)
    {
        if (!HasStatx || !Environment.Is64BitProcess)
            return false;
        var status = new long[StatFsWords];
        return StatFs(Encoding.UTF8.GetBytes(path + '\0'), status) == 0 && LocalFileSystems.Contains(status[0]);
    }

    [DllImport("libc", EntryPoint = "statfs")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int StatFs(byte[] path, [Out] long[] status);

    [DllImport("libc", EntryPoint = "syscall")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Call(long number, long folder, byte[] path, ulong[] how, long size);
}

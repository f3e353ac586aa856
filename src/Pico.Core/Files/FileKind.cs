using System.Runtime.InteropServices;
using System.Text;

namespace Pico.Core.Files;

/// <summary>Finds a file's type, owners and change time without opening it. .NET reports sockets, pipes and devices as empty files.</summary>
public static class FileKind
{
    internal const int CurrentFolder = -100; // AT_FDCWD
    private const int ItselfFromCache = 0x1000 | 0x4000; // AT_EMPTY_PATH | AT_STATX_DONT_SYNC
    private const uint TypeInodeAndChange = 0x1 | 0x100 | 0x80; // STATX_TYPE | STATX_INO | STATX_CTIME
    private const int NoFollow = 0x100; // AT_SYMLINK_NOFOLLOW
    private const uint TypeAndLinks = 0x5; // STATX_TYPE | STATX_NLINK
    private const uint OwnerAndGroup = 0x18; // STATX_UID | STATX_GID
    private const int TypeBits = 0xF000; // S_IFMT
    private const int Socket = 0xC000; // S_IFSOCK
    private const int Regular = 0x8000; // S_IFREG

    /// <summary>True for a Unix socket on Linux.</summary>
    public static bool IsSocket(string path) => Ask(path) is { } status && (status.Mode & TypeBits) == Socket;

    /// <summary>True for a regular file that is not a symbolic link and, on Linux, has no other hard link.</summary>
    public static bool IsRegular(string path) => OperatingSystem.IsLinux()
        ? Ask(path) is { Links: 1 } status && (status.Mode & TypeBits) == Regular
        : new FileInfo(path) is { Exists: true, LinkTarget: null };

    /// <summary>Returns when the content or the metadata of <paramref name="path"/> last changed (ctime). Only for Linux.</summary>
    /// <exception cref="IOException">The path does not exist, or cannot be searched.</exception>
    public static DateTimeOffset ReadChangeTime(string path, bool followsLink)
    {
        var flags = followsLink ? 0 : NoFollow;
        return Ask(path, flags, TypeInodeAndChange)?.ChangedAt ?? throw new IOException($"the change time of {path} cannot be read");
    }

    /// <summary>Returns the IDs of the owner and the group of <paramref name="path"/>, following a link; null if they are unavailable.</summary>
    public static (int Owner, int Group)? FindOwners(string path) => Ask(path, flags: 0, OwnerAndGroup) is { } status ? (status.Owner, status.Group) : null;

    /// <summary>Returns the device, inode and change time of <paramref name="descriptor"/>; null if they are unavailable or it is not a regular file.</summary>
    internal static FileStamp? StampOf(int descriptor)
    {
        if (Stat(descriptor, [0], ItselfFromCache, TypeInodeAndChange, out var status) != 0 || (status.Known & TypeInodeAndChange) != TypeInodeAndChange)
            return null;
        if ((status.Mode & TypeBits) != Regular || status.ChangeSeconds is < 0 or > uint.MaxValue)
            return null;
        return new FileStamp(status.Device, status.Inode, status.ChangedAt);
    }

    private static Status? Ask(string path, int flags = NoFollow, uint mask = TypeAndLinks) =>
        OperatingSystem.IsLinux() && Stat(CurrentFolder, Encoding.UTF8.GetBytes(path + '\0'), flags, mask, out var status) == 0 ? status : null;

    // Unlike stat, statx has the same struct layout on all architectures. glibc has it since 2.28.
    [DllImport("libc", EntryPoint = "statx")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Stat(int folder, byte[] path, int flags, uint mask, out Status status);

    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct Status
    {
        [FieldOffset(0)]
        public uint Known;

        [FieldOffset(16)]
        public uint Links;

        [FieldOffset(20)]
        public int Owner;

        [FieldOffset(24)]
        public int Group;

        [FieldOffset(28)]
        public ushort Mode;

        [FieldOffset(32)]
        public ulong Inode;

        [FieldOffset(96)]
        public long ChangeSeconds;

        [FieldOffset(104)]
        public uint ChangeNanoseconds;

        [FieldOffset(136)]
        public ulong Device;

        public readonly DateTimeOffset ChangedAt => DateTimeOffset.FromUnixTimeSeconds(ChangeSeconds).AddTicks(ChangeNanoseconds / TimeSpan.NanosecondsPerTick);
    }
}

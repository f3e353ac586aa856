using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pico.Core.Files;

namespace Pico.Cli.Tokens;

/// <summary>Gives a new file the rights of the one that it replaces, so that a service can still read it. .NET has no API for owners.</summary>
internal static class FileRights
{
    private const UnixFileMode OfGroup = UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute;
    private const int Unchanged = -1;
    private const int MaxAccessListSize = 64 * 1024;

    private static readonly byte[] AccessList = CString("system.posix_acl_access");

    /// <summary>Copies the mode, and on Linux the owner, the group and the access list. False if this user may not set the owner or the group.</summary>
    [UnsupportedOSPlatform("windows")]
    public static bool TryCopy(string from, SafeFileHandle to)
    {
        var mode = File.GetUnixFileMode(from);
        var (hasOwner, hasGroup) = OperatingSystem.IsLinux() ? CopyOwners(from, (int)to.DangerousGetHandle()) : (true, true);
        // If the group could not be copied, drop the group permissions, which would apply to the wrong group.
        File.SetUnixFileMode(to, hasGroup ? mode : mode & ~OfGroup);
        return hasOwner && hasGroup;
    }

    private static (bool HasOwner, bool HasGroup) CopyOwners(string from, int to)
    {
        if (FileKind.FindOwners(from) is not { } owners)
            return (false, false);
        var hasGroup = SetOwner(to, Unchanged, owners.Group) == 0;
        var list = new byte[MaxAccessListSize];
        if (hasGroup && GetAttribute(CString(from), AccessList, list, list.Length) is > 0 and var length)
            hasGroup = SetAttribute(to, AccessList, list, length, 0) == 0;
        return (SetOwner(to, owners.Owner, Unchanged) == 0, hasGroup);
    }

    private static byte[] CString(string text) => Encoding.UTF8.GetBytes(text + '\0');

    [DllImport("libc", EntryPoint = "fchown")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetOwner(int file, int owner, int group);

    [DllImport("libc", EntryPoint = "getxattr")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint GetAttribute(byte[] path, byte[] name, [Out] byte[] value, nint size);

    [DllImport("libc", EntryPoint = "fsetxattr")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetAttribute(int file, byte[] name, byte[] value, nint size, int flags);
}

using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Pico.Tunnel.Buffers;

/// <summary>Returns memory to the system where the garbage collector cannot.</summary>
public static class SystemMemory
{
    private const int DontNeed = 4; // MADV_DONTNEED: the pages are zeros, without memory until they are touched

    /// <summary>
    /// Frees the whole pages within <paramref name="pinned"/>, on Linux. Their bytes are lost. Dropping the array would not free them: pinned arrays lie
    /// side by side, and the garbage collector frees only regions without any.
    /// </summary>
    internal static void GiveBack(byte[] pinned)
    {
        if (!OperatingSystem.IsLinux())
            return;
        var page = (nint)Environment.SystemPageSize;
        var start = Marshal.UnsafeAddrOfPinnedArrayElement(pinned, 0);
        var end = (start + pinned.Length) / page * page;
        start = (start + page - 1) / page * page;
        // What it returns is of no interest: memory that is not given back is memory that is kept.
        if (end > start)
            _ = MAdvise(start, (nuint)(end - start), DontNeed);
    }

    /// <summary>
    /// Unmaps a native program's read-only data. Most of it is packed type tables, which the program reads once while it starts. The pages stay in the
    /// page cache until the kernel needs the room, and the kernel maps a page again when the program reads it.
    /// </summary>
    public static void UnmapStartupData()
    {
        if (RuntimeFeature.IsDynamicCodeCompiled || !OperatingSystem.IsLinux())
            return;
        try
        {
            string[]? range = null;
            foreach (var line in File.ReadLines("/proc/self/smaps"))
            {
                if (line.Contains(" r--p ", StringComparison.Ordinal) && line.EndsWith($" {Environment.ProcessPath}", StringComparison.Ordinal))
                    range = line.Split(['-', ' '], 3);
                if (!line.StartsWith("Anonymous:", StringComparison.Ordinal))
                    continue;
                // Anonymous pages are those that the loader has changed. The file could not bring them back.
                if (range is not null && line.EndsWith(" 0 kB", StringComparison.Ordinal))
                    _ = MAdvise(Address(range[0]), (nuint)(Address(range[1]) - Address(range[0])), DontNeed);
                range = null;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Without /proc the pages stay mapped.
        }

        static nint Address(string hex) => nint.Parse(hex, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }

    [DllImport("libc", EntryPoint = "madvise")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int MAdvise(nint address, nuint length, int advice);
}

namespace Pico.AgentCommands.Installing;

/// <summary>Replaces files atomically, and can roll the changes back. On Windows, modes are ignored, and a file inherits its folder's permissions.</summary>
internal sealed class FileChanges
{
    /// <summary>Only the owner may read and write (0600).</summary>
    public const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Everyone may read (0644).</summary>
    public const UnixFileMode Public = Private | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>Everyone may run the file or enter the folder (0755).</summary>
    public const UnixFileMode Executable = Public | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    private const int RenameTries = 100;

    private static readonly TimeSpan RenamePause = TimeSpan.FromMilliseconds(100);

    private readonly List<Before> _before = [];

    /// <summary>True if the file at <paramref name="path"/> exists, and has another content.</summary>
    public static bool WouldReplace(string path, byte[] content) => File.Exists(path) && !File.ReadAllBytes(path).AsSpan().SequenceEqual(content);

    /// <summary>A file that would be lost, now or at an update, if <paramref name="agent"/> were installed for the first time; null if there is none.</summary>
    /// <param name="agent">An agent that is not installed.</param>
    /// <param name="config">Its configuration.</param>
    /// <param name="program">Where its program goes.</param>
    /// <param name="source">The file that becomes its program.</param>
    public static string? FindInTheWay(InstalledAgent agent, byte[] config, string program, string source) =>
        Array.Find([agent.Config, agent.ConfigInForce], path => WouldReplace(path, config))
        ?? Array.Find([agent.PreviousConfig, agent.EarlierHashes], File.Exists)
        ?? (File.Exists(program) && WouldReplace(program, File.ReadAllBytes(source)) ? program : null);

    /// <summary>Creates a folder that everyone may enter, unless it exists.</summary>
    public static void CreateFolder(string path)
    {
        if (!Directory.Exists(path))
            SetMode(Directory.CreateDirectory(path).FullName, Executable);
    }

    /// <summary>Atomically replaces <paramref name="path"/>. A process that runs or reads the old file keeps the old content.</summary>
    public void Write(string path, byte[] content, UnixFileMode mode)
    {
        var before = File.Exists(path) ? new Before(path, File.ReadAllBytes(path), ModeOf(path)) : new Before(path, null, mode);
        Replace(path, content, mode);
        _before.Add(before);
    }

    /// <summary>Puts back what was there before the first <see cref="Write"/>.</summary>
    public void Undo()
    {
        foreach (var (path, content, mode) in _before)
        {
            if (content is null)
                File.Delete(path);
            else
                Replace(path, content, mode);
        }

        _before.Clear();
    }

    // Modes are set after creation, since root's umask may be strict.
    private static void Replace(string path, byte[] content, UnixFileMode mode)
    {
        if (Path.GetDirectoryName(path) is { } folder)
            CreateFolder(folder);
        var next = path + ".written-by-install"; // not ".new", which could be the administrator's own file
        File.Delete(next);
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = Private;
        try
        {
            using (var file = new FileStream(next, options))
            {
                file.Write(content);
                file.Flush(flushToDisk: true);
            }

            SetMode(next, mode);
            Move(next, path);
        }
        finally
        {
            File.Delete(next);
        }
    }

    // On Windows, a virus scanner holds a file for a moment after it was written or run, and a rename fails meanwhile.
    private static void Move(string from, string to)
    {
        const int SharingViolation = unchecked((int)0x80070020);
        for (var tries = OperatingSystem.IsWindows() ? RenameTries : 1; ; tries--)
        {
            try
            {
                File.Move(from, to, overwrite: true);
                return;
            }
            catch (Exception e) when (tries > 1 && e is UnauthorizedAccessException or IOException { HResult: SharingViolation })
            {
                Task.Delay(RenamePause, TimeProvider.System).Wait();
            }
        }
    }

    private static UnixFileMode ModeOf(string path) => OperatingSystem.IsWindows() ? default : File.GetUnixFileMode(path);

    private static void SetMode(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(path, mode);
    }

    private sealed record Before(string Path, byte[]? Content, UnixFileMode Mode);
}

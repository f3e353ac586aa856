using System.Text;

namespace Pico.Cli.Tokens;

/// <summary>
/// Writes files that hold secrets: whole or not at all, and never over another file unless that is asked for.
/// Only its owner can read a new file. A replaced file keeps its rights, with a warning if everybody can read a secret.
/// </summary>
internal static class SigningKeyFile
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode ForAll = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>
    /// Writes <paramref name="text"/>. The file appears, or is replaced, at once, so that who reads it at the same time sees no half of it. Throws
    /// <see cref="IOException"/> when it exists and <paramref name="replace"/> is false.
    /// </summary>
    public static async Task WriteAsync(string path, string text, bool isSecret, bool replace, Action<string> warn, CancellationToken cancellationToken)
    {
        ThrowIfExists(path, replace);
        var folder = Path.GetDirectoryName(Path.GetFullPath(path))!;
        Directory.CreateDirectory(folder);
        var draft = Path.Combine(folder, $".{Path.GetFileName(path)}.{Path.GetRandomFileName()}");
        try
        {
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            if (!OperatingSystem.IsWindows())
                options.UnixCreateMode = isSecret ? OwnerOnly : ForAll;
            await using (var file = new FileStream(draft, options))
            {
                if (!OperatingSystem.IsWindows() && File.Exists(path) && !FileRights.TryCopy(path, file.SafeFileHandle))
                    warn($"could not preserve the owner or group of {path} (only root can); check that the programs that use the file can still read it");
                await file.WriteAsync(Encoding.UTF8.GetBytes(text), cancellationToken);
            }

            File.Move(draft, path, overwrite: replace);
            if (isSecret && IsPublic(path))
                warn($"{path} is world-readable, like the file that it replaces; restrict it with 'chmod o-r'");
        }
        catch
        {
            File.Delete(draft);
            throw;
        }
    }

    /// <summary>Closes a file to all but its owner if everybody can read it. True if they could.</summary>
    public static bool CloseIfPublic(string path)
    {
        if (OperatingSystem.IsWindows() || !IsPublic(path))
            return false;
        File.SetUnixFileMode(path, OwnerOnly);
        return true;
    }

    /// <summary>Throws <see cref="IOException"/> if the file exists and <paramref name="replace"/> is false.</summary>
    public static void ThrowIfExists(string path, bool replace, string otherRemedy = "")
    {
        if (!replace && Path.Exists(path))
            throw new IOException($"{path} already exists; use --force to replace it{otherRemedy}");
    }

    private static bool IsPublic(string path) =>
        !OperatingSystem.IsWindows() && File.Exists(path) && File.GetUnixFileMode(path).HasFlag(UnixFileMode.OtherRead);
}

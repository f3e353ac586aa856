using Pico.Options.Files;

namespace Pico.Server.Node;

/// <summary>
/// A polled file of keys or certificates. Distinguishes a file that was emptied or removed (as with a deleted Secret entry) from one that is being
/// written or replaced. One caller at a time.
/// </summary>
internal sealed class KeyFile(string path)
{
    private static readonly TimeSpan WritingTime = TimeSpan.FromSeconds(1);

    private bool _wasRead;
    private bool _isMissed;

    /// <summary>
    /// Gives the bytes of the file; none when it is not there for the second time in a row, for one look may fall into a replacement. Throws <see cref="IOException"/> or
    /// <see cref="UnauthorizedAccessException"/> when it cannot be read, and when it was never there.
    /// </summary>
    public byte[] Read()
    {
        var wasMissed = _isMissed;
        _isMissed = false;
        try
        {
            var content = InputFile.ReadBytes(path);
            _wasRead = true;
            return content;
        }
        catch (Exception e) when (_wasRead && e is FileNotFoundException or DirectoryNotFoundException)
        {
            _isMissed = true;
            if (wasMissed)
                return [];
            throw new FileNotFoundException($"'{path}' is not there; if it is not at the next look either, it counts as empty", path, e);
        }
    }

    /// <summary>True if <paramref name="text"/> has white space and comments alone, lines that begin with <c>#</c>: what it had was taken out.</summary>
    public static bool IsBlank(string text)
    {
        foreach (var line in text.AsSpan().EnumerateLines())
        {
            if (line.TrimStart() is not ([] or ['#', ..]))
                return false;
        }

        return true;
    }

    /// <summary>
    /// True if the file was written a moment ago. Who writes a file in place empties it first: that it has nothing counts from the next look on.
    /// </summary>
    public static bool IsBeingWritten(string path, TimeProvider time)
    {
        if (!File.Exists(path))
            return false;
        // By the path alone it would be the time of a symbolic link, such as a mounted Secret has.
        using var file = File.OpenHandle(path);
        var age = time.GetUtcNow().UtcDateTime - File.GetLastWriteTimeUtc(file);
        return age >= TimeSpan.Zero && age < WritingTime; // a file of the future has another clock, which tells nothing
    }
}

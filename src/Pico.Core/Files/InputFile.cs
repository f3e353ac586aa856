namespace Pico.Core.Files;

/// <summary>Reads files as people save them: in UTF-8 or the encoding of their byte order mark, with any line ends, and only up to a size.</summary>
public static class InputFile
{
    /// <summary>The limit for keys and certificates. All public authorities together have a quarter of a MiB.</summary>
    public const int MaxSize = 16 * 1024 * 1024;

    /// <summary>The bytes of a file or pipe. Throws <see cref="IOException"/>, also for more than <paramref name="maxSize"/>, or <see cref="UnauthorizedAccessException"/>.</summary>
    public static byte[] ReadBytes(string path, int maxSize = MaxSize)
    {
        if (Directory.Exists(path))
            throw new IOException($"{path} is a directory, not a file");
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        return ReadBytes(file, path, maxSize);
    }

    /// <summary>
    /// Says why <paramref name="path"/> leads to no file, as the rest of a sentence that begins with the path.
    /// Returns null if the file exists, even if it is unreadable.
    /// </summary>
    public static string? ExplainAbsence(string path)
    {
        if (File.Exists(path))
            return null;
        try
        {
            // Unlike File.Exists, this tells a missing file from one that this user may not look for.
            if (File.GetAttributes(path).HasFlag(FileAttributes.Directory))
                return "is a directory, not a file";
        }
        catch (UnauthorizedAccessException)
        {
            return "cannot be accessed: permission denied; this user must be allowed to enter each directory on its path";
        }
        catch (Exception e) when (e is IOException or ArgumentException)
        {
            // Nothing has that name, or nothing can.
        }

        return "does not exist";
    }

    /// <summary>The bytes of standard input, up to <see cref="MaxSize"/>. Throws <see cref="IOException"/>.</summary>
    public static byte[] ReadStandardInput()
    {
        using var input = Console.OpenStandardInput();
        return ReadBytes(input, "standard input", MaxSize);
    }

    private static byte[] ReadBytes(Stream file, string path, int maxSize)
    {
        using var content = new MemoryStream();
        Span<byte> block = stackalloc byte[4096];
        // A pipe has no length, so what comes is counted too.
        var length = file.CanSeek ? file.Length : 0;
        while (Math.Max(length, content.Length) <= maxSize)
        {
            var count = file.Read(block);
            if (count == 0)
                return content.ToArray();
            content.Write(block[..count]);
        }

        throw new FileTooLargeException(path, maxSize);
    }

    /// <summary>The text of a file. A byte that is no text becomes U+FFFD, which does no harm in a comment.</summary>
    public static string Decode(byte[] bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes));
        return reader.ReadToEnd();
    }

    /// <summary>True if <paramref name="text"/> has only white space and comments, which are lines that begin with <c>#</c>.</summary>
    public static bool IsBlank(string text)
    {
        foreach (var line in text.AsSpan().EnumerateLines())
        {
            if (line.TrimStart() is not ([] or ['#', ..]))
                return false;
        }

        return true;
    }

    /// <summary>The first line from <paramref name="firstLine"/> on that is indented with a tab, which YAML forbids; null if there is none.</summary>
    public static long? FindTab(string text, long firstLine)
    {
        var number = 0;
        foreach (var line in text.AsSpan().EnumerateLines())
        {
            var hasTab = line.TrimStart(' ').StartsWith('\t') && !line.IsWhiteSpace();
            if (++number >= firstLine && hasTab)
                return number;
        }

        return null;
    }

    /// <summary>The number of the line in which <paramref name="index"/> is, from 1.</summary>
    public static int LineOf(ReadOnlySpan<char> text, int index) => 1 + text[..index].Count('\n') + text[..index].Count('\r') - text[..index].Count("\r\n");
}

namespace Pico.Options.Files;

/// <summary>
/// A file that is read again while Pico runs, whenever a <see cref="FileWatcher"/> says so. It compares content, not times, so it also sees through the
/// symbolic links that Kubernetes swaps. It tells a file that is being written or replaced from one that was emptied or removed. One caller at a time.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="time">The clock.</param>
/// <param name="maxSize">The most bytes that the file may have.</param>
public sealed class WatchedFile(string path, TimeProvider time, int maxSize = InputFile.MaxSize)
{
    private static readonly TimeSpan WritingTime = TimeSpan.FromSeconds(1);

    /// <summary>Five seconds, less a margin for a watcher that polls at just that interval.</summary>
    private static readonly TimeSpan EmptyCountsAfter = TimeSpan.FromSeconds(5) - FileWatcher.SettleTime;

    private byte[]? _content;
    private long _changedAt;
    private bool _wasMissing;

    /// <summary>If true, a file that was read before and is missing twice in a row is empty. So a deleted entry of a Secret revokes its keys.</summary>
    public bool IsEmptyWhenRemoved { get; init; }

    /// <summary>If true, an empty file counts as soon as any other content would. So keys that are taken back stop working at the next look.</summary>
    public bool HoldsKeys { get; init; }

    /// <summary>For how long <see cref="Read"/> has found the same content without a failure.</summary>
    public TimeSpan UnchangedFor => time.GetElapsedTime(_changedAt);

    /// <summary>
    /// The one rule for a file that is being written. True if it was written less than a second ago, or if <see cref="Read"/> has found it empty
    /// for less than five seconds: a shell empties a file before the command that fills it runs. Ask it before a content takes something away.
    /// </summary>
    public bool IsUnfinished => (!HoldsKeys && IsJustEmptied) || WasJustWritten();

    private bool IsJustEmptied => UnchangedFor < EmptyCountsAfter && _content is not null && !_content.AsSpan().ContainsAnyExcept(Blank);

    /// <summary>The bytes of white space and of byte order marks, in UTF-8 and UTF-16.</summary>
    private static ReadOnlySpan<byte> Blank => [0x20, 0x09, 0x0A, 0x0D, 0x00, 0xEF, 0xBB, 0xBF, 0xFE, 0xFF];

    /// <summary>
    /// Reads the file. While its content stays the same, so does the array: compare references to see a change.
    /// Throws <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.
    /// </summary>
    public byte[] Read()
    {
        var changedAt = _changedAt;
        _changedAt = time.GetTimestamp();
        var content = ReadBytes();
        if (_content is not null && content.AsSpan().SequenceEqual(_content))
            _changedAt = changedAt;
        else
            _content = content;
        return _content;
    }

    private bool WasJustWritten()
    {
        try
        {
            // By the path alone it would be the time of a symbolic link, such as a mounted Secret has.
            using var file = File.OpenHandle(path);
            var age = time.GetUtcNow().UtcDateTime - File.GetLastWriteTimeUtc(file);
            return age >= TimeSpan.Zero && age < WritingTime; // a file of the future has another clock, which tells nothing
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false; // Read reports that
        }
    }

    private byte[] ReadBytes()
    {
        var wasMissing = _wasMissing;
        _wasMissing = false;
        try
        {
            return InputFile.ReadBytes(path, maxSize);
        }
        catch (IOException e) when (IsEmptyWhenRemoved && _content is not null && e is FileNotFoundException or DirectoryNotFoundException)
        {
            // One reading may fall into a replacement.
            _wasMissing = true;
            if (wasMissing)
                return [];
            throw new FileNotFoundException($"'{path}' is not there; if it is not at the next look either, it counts as empty", path, e);
        }
    }
}

namespace Pico.Core.Files;

/// <summary>
/// A file that is reloaded whenever a <see cref="FileWatcher"/> fires.
/// Changes are detected by content, not by time, which also works when Kubernetes swaps symbolic links.
/// A file that is being written or replaced is distinguished from one that was emptied or removed. Not thread-safe.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="time">The clock.</param>
/// <param name="maxSize">The most bytes that the file may have.</param>
public sealed class WatchedFile(string path, TimeProvider time, int maxSize = InputFile.MaxSize)
{
    private static readonly TimeSpan WritingTime = TimeSpan.FromSeconds(1);

    /// <summary>How long a file must stay empty to count as emptied. Just under five seconds, so that the next five-second poll qualifies.</summary>
    private static readonly TimeSpan EmptyCountsAfter = TimeSpan.FromSeconds(5) - FileWatcher.SettleTime;

    private byte[]? _content;
    private long _changedAt;
    private bool _wasMissing;

    /// <summary>If true, a previously read file that is missing twice in a row reads as empty, so deleting a Secret's entry revokes its keys.</summary>
    public bool IsEmptyWhenRemoved { get; init; }

    /// <summary>If true, an empty file takes effect without the five-second delay, so that removed keys stop working at the next poll.</summary>
    public bool HoldsKeys { get; init; }

    /// <summary>For how long <see cref="Read"/> has found the same content without a failure.</summary>
    public TimeSpan UnchangedFor => time.GetElapsedTime(_changedAt);

    /// <summary>
    /// True if a write may be in progress, because the file changed less than a second ago, or <see cref="Read"/> has found it empty for under five seconds.
    /// The second case, which <c>HoldsKeys</c> disables, covers a shell that truncates a file before running the command that fills it.
    /// Check this before applying content that removes anything.
    /// </summary>
    public bool IsUnfinished => (!HoldsKeys && IsJustEmptied) || WasJustWritten();

    private bool IsJustEmptied => UnchangedFor < EmptyCountsAfter && _content is not null && string.IsNullOrWhiteSpace(InputFile.Decode(_content));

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
            // Use a handle, because the path of a mounted Secret would yield the symbolic link's time.
            using var file = File.OpenHandle(path);
            var age = time.GetUtcNow().UtcDateTime - File.GetLastWriteTimeUtc(file);
            return age >= TimeSpan.Zero && age < WritingTime; // a future time comes from another clock, so ignore it
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false; // Read reports the error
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
            // The file may be missing briefly while it is replaced, so it counts as empty only on the second miss in a row.
            _wasMissing = true;
            if (wasMissing)
                return [];
            throw new FileNotFoundException($"'{path}' does not exist; if it is still missing at the next check, it is treated as empty", path, e);
        }
    }
}

using Microsoft.Extensions.Logging;
using Pico.Core.Files;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth;

/// <summary>
/// An access list in a file, such as the customers or the revoked tokens. It is polled as often as token keys.
/// A partly written file is ignored, because applying it would disconnect people.
/// </summary>
/// <param name="name">The option and the path, for messages.</param>
/// <param name="file">The file.</param>
/// <param name="apply">Applies the text as far as is safe, and returns its errors. Throws <see cref="FormatException"/> to fail startup.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">The log.</param>
internal sealed partial class ListFile(string name, WatchedFile file, Func<string, string?> apply, TimeProvider time, ILogger logger) : IDisposable
{
    private const int MaxRereads = 32;

    /// <summary>The minimum time between reads that unauthenticated peers can trigger.</summary>
    private static readonly TimeSpan LeastInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RereadDelay = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private Task _reading = Task.CompletedTask; // the latest of the readings, which run one after the other; under _lock
    private long? _askedAt; // under _lock
    private FileWatcher? _watcher;
    private byte[]? _content;
    private string? _contentError;
    private volatile string? _error;

    /// <summary>Why the file is not fully applied; null if it is.</summary>
    public string? Error => _error;

    /// <summary>The file's path, if a change must not wait for the next poll. Where its folder cannot be watched, the poll remains.</summary>
    public string? WatchedPath { get; init; }

    /// <summary>Reads the file for the first time, and follows it. Throws <see cref="FormatException"/> that names the option if it is wrong.</summary>
    public void Start()
    {
        try
        {
            _error = _contentError = Apply(_content = file.Read());
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            throw new FormatException($"{name}: {e.Message}", e);
        }

        if (_error is not null)
            LogNotApplied(logger, name, _error);
        _watcher = new FileWatcher(TokenKeys.RefreshInterval, time, Poll);
        if (WatchedPath is not null)
            _watcher.WatchFolderOf(WatchedPath);
    }

    /// <summary>Rereads the file, in case an entry was just added. Calls within <c>LeastInterval</c> only await the latest read.</summary>
    public Task RefreshAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (_askedAt is not { } askedAt || time.GetElapsedTime(askedAt) >= LeastInterval)
                (_askedAt, _reading) = (time.GetTimestamp(), ReadAsync(_reading));
            return _reading.WaitAsync(cancellationToken);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _watcher?.Dispose();

    private void Poll()
    {
        lock (_lock)
            _reading = ReadAsync(_reading);
    }

    private async Task ReadAsync(Task previous)
    {
        // The caller may be a socket's thread, which must not parse a large file.
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.SuppressThrowing);
        string? error;
        try
        {
            if (await ReadWholeAsync() is { } content && content != _content)
                (_content, _contentError) = (content, TryApply(content));
            error = _contentError;
        }
        catch (Exception e)
        {
            // Nobody awaits a poll, so even an internal error must be caught and reported here.
            error = e is IOException or UnauthorizedAccessException ? e.Message : $"internal error: {e.GetType().Name}: {e.Message}";
        }

        if (error is not null && error != _error)
            LogNotApplied(logger, name, error);
        _error = error;
    }

    // Returns null if the file is still being written after all attempts.
    private async Task<byte[]?> ReadWholeAsync()
    {
        for (var rereads = 0; rereads < MaxRereads; rereads++)
        {
            var content = file.Read();
            if (content == _content || !file.IsUnfinished)
                return content;
            await Task.Delay(RereadDelay, time);
        }

        return null;
    }

    private string? Apply(byte[] content)
    {
        return apply(InputFile.Decode(content));
    }

    private string? TryApply(byte[] content)
    {
        try
        {
            return Apply(content);
        }
        catch (FormatException e)
        {
            return e.Message;
        }
    }

    [LoggerMessage(2760, LogLevel.Error,
        "{Source} was not fully applied. Invalid entries grant no access, and unreadable parts keep their previous values: {Reason}")]
    private static partial void LogNotApplied(ILogger logger, string source, string reason);
}

namespace Pico.Core.Files;

/// <summary>
/// Calls its owner back to reload files (<see cref="WatchedFile"/>) at an interval, on SIGHUP, and optionally soon after their folder changes.
/// Related files share one watcher. Calls never overlap, and a trigger during a call causes one more call.
/// </summary>
public sealed class FileWatcher : IDisposable
{
    /// <summary>How long after a folder's change the files are read. An editor or the kubelet changes several things at once.</summary>
    public static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(100);

    private readonly Action _poll;
    private readonly TimeProvider _time;
    private readonly ITimer _interval;
    private readonly ITimer? _check;
    private readonly List<FileSystemWatcher> _folders = [];
    private ITimer? _settling;
    private int _isSettling;
    private int _triggers;
    private volatile bool _isDisposed;

    /// <summary>Starts to watch. The owner reads the files for the first time itself.</summary>
    /// <param name="interval">The time between calls; <see cref="Timeout.InfiniteTimeSpan"/> leaves only the other triggers.</param>
    /// <param name="time">The clock.</param>
    /// <param name="poll">Reads the files and applies them. It must not throw.</param>
    public FileWatcher(TimeSpan interval, TimeProvider time, Action poll)
    {
        ArgumentNullException.ThrowIfNull(time);
        (_poll, _time) = (poll, time);
        _interval = TimerThread.ForFiles(time).CreateTimer(_ => Poll(), null, interval, interval);
        Requested += Poll;
    }

    /// <summary>Starts to watch, and skips calls while <paramref name="isUnchanged"/> is true. That check shares the tunnels' wake-ups.</summary>
    /// <param name="interval">The longest time between checks.</param>
    /// <param name="time">The clock.</param>
    /// <param name="poll">Reads the files and applies them. It must not throw.</param>
    /// <param name="isUnchanged">It must neither block nor throw.</param>
    public FileWatcher(TimeSpan interval, TimeProvider time, Action poll, Func<bool> isUnchanged)
        : this(Timeout.InfiniteTimeSpan, time, poll)
    {
        _check = TimerThread.For(time).CreateTimer(_ => Check(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        TimerThread.ChangeInStep(_check, interval);

        void Check()
        {
            TimerThread.ChangeInStep(_check!, interval);
            if (!isUnchanged())
                _interval.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        }
    }

    // Static, because SIGHUP applies to the whole process.
    private static event Action? Requested;

    /// <summary>Makes every watcher of the process read its files now.</summary>
    public static void PollAll() => Requested?.Invoke();

    /// <summary>
    /// Also reads the files soon after anything changes in the folder of <paramref name="path"/>. Returns why the folder cannot be watched, or null.
    /// The interval is still needed: a symbolic link can lead to another folder.
    /// </summary>
    public string? WatchFolderOf(string path)
    {
        _settling ??= _time.CreateTimer(_ => OnSettled(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        try
        {
            var folder = new FileSystemWatcher(Path.GetDirectoryName(Path.GetFullPath(path))!);
            _folders.Add(folder);
            folder.Changed += OnFolderChanged;
            folder.Created += OnFolderChanged;
            folder.Deleted += OnFolderChanged;
            folder.Renamed += OnFolderChanged;
            folder.EnableRaisingEvents = true;
            return null;
        }
        catch (Exception e) when (e is IOException or ArgumentException or UnauthorizedAccessException)
        {
            return e is ArgumentException ? "no such directory" : Cause.Of(e);
        }
    }

    /// <summary>Stops watching. It does not wait for a call that is under way.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        Requested -= Poll;
        _check?.Dispose();
        _interval.Dispose();
        foreach (var folder in _folders)
            folder.Dispose();
        _settling?.Dispose();
    }

    private void OnFolderChanged(object sender, FileSystemEventArgs e)
    {
        // Later changes do not restart the timer, or a busy folder would postpone the reload forever.
        if (Interlocked.Exchange(ref _isSettling, 1) == 0)
            _settling!.Change(SettleTime, Timeout.InfiniteTimeSpan);
    }

    private void OnSettled()
    {
        Volatile.Write(ref _isSettling, 0);
        Poll();
    }

    private void Poll()
    {
        if (Interlocked.Increment(ref _triggers) > 1)
            return;
        for (var served = 1; served > 0 && !_isDisposed; served = Interlocked.Add(ref _triggers, -served))
            _poll();
    }
}

using System.Threading.Channels;

namespace Pico.Kubernetes.Watching;

/// <summary>
/// Keys that are to be worked on. A key waits at most once however often it is added, is worked on by one worker at a time, and comes again if it was
/// added meanwhile; so the queue is no longer than there are keys. From any thread.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="lanes">How many lanes it has. Each lane has its own workers, so a key waits only for keys of its lane.</param>
/// <param name="laneOf">The lane of a key that begins to wait, counted from 0. It is called under the queue's lock.</param>
internal sealed class WorkQueue<TKey>(TimeProvider time, int lanes = 1, Func<TKey, int>? laneOf = null) : IDisposable
    where TKey : notnull
{
    private readonly Lock _lock = new();
    private readonly Channel<TKey>[] _ready = [.. Enumerable.Range(0, lanes).Select(_ => Channel.CreateUnbounded<TKey>())];
    private readonly HashSet<TKey> _waiting = [];
    private readonly HashSet<TKey> _working = [];
    private readonly Dictionary<TKey, (ITimer Timer, long DueAt)> _later = [];
    private readonly Dictionary<TKey, int> _failing = []; // how often in a row
    private bool _disposed;

    /// <summary>How many lanes it has.</summary>
    public int Lanes => _ready.Length;

    /// <summary>Keys that wait for a worker.</summary>
    public int Depth
    {
        get
        {
            lock (_lock)
                return _waiting.Count;
        }
    }

    public void Add(TKey key)
    {
        lock (_lock)
        {
            if (!_disposed && _waiting.Add(key) && !_working.Contains(key))
                Offer(key);
        }
    }

    /// <summary>Adds the key after a time, unless it is due sooner already.</summary>
    public void AddAfter(TKey key, TimeSpan delay)
    {
        lock (_lock)
        {
            if (_disposed)
                return;
            var due = time.GetTimestamp() + (long)(delay.TotalSeconds * time.TimestampFrequency);
            if (_later.TryGetValue(key, out var before))
            {
                if (before.DueAt <= due)
                    return;
                before.Timer.Dispose();
            }

            _later[key] = (time.CreateTimer(_ => Fall(key), null, delay, Timeout.InfiniteTimeSpan), due);
        }
    }

    /// <summary>It failed: adds the key after a wait that grows with every failure in a row.</summary>
    public TimeSpan Retry(TKey key)
    {
        int failures;
        lock (_lock)
            _failing[key] = failures = _failing.GetValueOrDefault(key) + 1;

        var delay = KubeRetries.Reconciling.Pause(failures);
        AddAfter(key, delay);
        return delay;
    }

    /// <summary>It went well: a later failure waits shortly again.</summary>
    public void Forget(TKey key)
    {
        lock (_lock)
            _failing.Remove(key);
    }

    /// <summary>The next key of a lane; <see cref="Done"/> must follow.</summary>
    public async ValueTask<TKey> TakeAsync(int lane, CancellationToken cancellationToken)
    {
        var key = await _ready[lane].Reader.ReadAsync(cancellationToken);
        lock (_lock)
        {
            _waiting.Remove(key);
            _working.Add(key);
        }

        return key;
    }

    public void Done(TKey key)
    {
        lock (_lock)
        {
            _working.Remove(key);
            if (_waiting.Contains(key))
                Offer(key);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            _disposed = true;
            foreach (var (timer, _) in _later.Values)
                timer.Dispose();
            _later.Clear();
        }
    }

    private void Offer(TKey key) => _ready[laneOf?.Invoke(key) ?? 0].Writer.TryWrite(key);

    private void Fall(TKey key)
    {
        lock (_lock)
        {
            if (_later.Remove(key, out var due))
                due.Timer.Dispose();
        }

        Add(key);
    }
}

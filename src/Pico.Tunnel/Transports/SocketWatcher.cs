namespace Pico.Tunnel.Transports;

/// <summary>Polls the <see cref="SocketWatch"/> of each connection that is in use, with one timer. While all are idle, it has no timer.</summary>
/// <param name="time">The clock.</param>
public sealed class SocketWatcher(TimeProvider time)
{
    /// <summary>The time between two polls. A reset behind a backlog is noticed within two of them.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(3.5);

    private readonly Lock _lock = new();
    private readonly HashSet<SocketWatch> _watches = []; // under _lock
    private bool _isPolling; // under _lock

    internal void Add(SocketWatch watch)
    {
        lock (_lock)
        {
            if (watch.IsEnded)
                return;
            _watches.Add(watch);
            if (_isPolling)
                return;
            _isPolling = true;
        }

        _ = PollAsync();
    }

    internal void Remove(SocketWatch watch)
    {
        lock (_lock)
            _watches.Remove(watch);
    }

    private async Task PollAsync()
    {
        var start = time.GetTimestamp();
        do
        {
            await Task.Delay(Interval, time);
            SocketWatch[] watches;
            lock (_lock)
                watches = [.. _watches];
            foreach (var watch in watches)
            {
                if (!watch.Poll(time.GetElapsedTime(start)))
                    RemoveIfIdle(watch);
            }
        }
        while (KeepsPolling());
    }

    // The lock ensures that a concurrent write re-adds the watch after this removal, not before.
    private void RemoveIfIdle(SocketWatch watch)
    {
        lock (_lock)
        {
            if (watch.TryBecomeIdle())
                _watches.Remove(watch);
        }
    }

    private bool KeepsPolling()
    {
        lock (_lock)
            return _isPolling = _watches.Count > 0;
    }
}

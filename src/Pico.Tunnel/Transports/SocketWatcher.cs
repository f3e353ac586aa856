using Pico.Core.Tasks;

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

    /// <summary>True if the kernel still holds bytes for the peer of some connection. A watch stays registered for as long as that is so.</summary>
    public bool HasUndelivered => Array.Exists(ListWatches(), static watch => watch.HasUndelivered);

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

        var start = time.GetTimestamp();
        ProcessLoop.Start("looking for dead connections", () => PollAsync(start), time, CancellationToken.None);
    }

    internal void Remove(SocketWatch watch)
    {
        lock (_lock)
            _watches.Remove(watch);
    }

    private async Task PollAsync(long start)
    {
        do
        {
            await Task.Delay(Interval, time);
            PollAll(start);
        }
        while (KeepsPolling());
    }

    private void PollAll(long start)
    {
        foreach (var watch in ListWatches())
        {
            if (!watch.Poll(time.GetElapsedTime(start)))
                RemoveIfIdle(watch);
        }
    }

    private SocketWatch[] ListWatches()
    {
        lock (_lock)
            return [.. _watches];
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

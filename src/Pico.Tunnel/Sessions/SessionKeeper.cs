using Pico.Tunnel.Resuming;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// What the sessions of one agent or forwarder share: the memory for their logs, and one tick for acknowledgements that can wait.
/// The logs get what the tunnels' own leave of the budget. If they need more, the largest drop their bytes, so that no transfer is held up. Any thread.
/// </summary>
public sealed class SessionKeeper : IDisposable
{
    /// <summary>How long the acknowledgement of a few bytes may wait.</summary>
    internal static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new(); // a session may take it with its own lock held, and never the reverse
    private readonly HashSet<Session> _sessions = [];
    private readonly ReplayBudget _budget;
    private readonly ITimer _tick;
    private List<Session> _untold = [];
    private long _held;
    private long _unprotected;
    private int _isTrimQueued;

    /// <summary>Makes the keeper for the tunnels that have <paramref name="options"/>.</summary>
    public SessionKeeper(TunnelOptions options, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(options);
        (_budget, Time) = (options.ReplayBudget, time);
        Room = options.HasMemoryLimit ? (int)_budget.Total : 0;
        _tick = (options.Timers ?? time).CreateTimer(
            static keeper => ((SessionKeeper)keeper!).Tick(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _budget.Grown = TrimSoon;
    }

    /// <summary>Raised when a session has dropped bytes that its peer lacks. Until that has caught up, the loss of its leg resets it.</summary>
    public event Action<Session>? Unprotected;

    /// <inheritdoc cref="Protocol.SessionTicket.Room"/>
    public int Room { get; }

    /// <summary>The bytes of the budget that the logs hold.</summary>
    public long Held => Volatile.Read(ref _held);

    /// <summary>How often a session has become <see cref="Unprotected"/>.</summary>
    public long UnprotectedCount => Interlocked.Read(ref _unprotected);

    /// <summary>How many sessions there are.</summary>
    public int Count
    {
        get
        {
            lock (_lock)
                return _sessions.Count;
        }
    }

    /// <summary>The sessions at this moment.</summary>
    public Session[] All
    {
        get
        {
            lock (_lock)
                return [.. _sessions];
        }
    }

    internal TimeProvider Time { get; }

    /// <summary>What the logs may still take; negative if they hold too much.</summary>
    internal long Free => _budget.Total - _budget.Held - Held;

    /// <summary>Resets the sessions that are left.</summary>
    public void Dispose()
    {
        foreach (var session in All)
            session.Abort(Protocol.StreamError.TunnelLost);
        _tick.Dispose();
    }

    internal void Add(Session session)
    {
        lock (_lock)
            _sessions.Add(session);
    }

    internal void Remove(Session session)
    {
        lock (_lock)
            _sessions.Remove(session);
    }

    /// <summary>A log holds <paramref name="bytes"/> more, or fewer if that is negative.</summary>
    internal void Account(int bytes)
    {
        if (bytes != 0)
            Interlocked.Add(ref _held, bytes);
    }

    /// <summary>Has <see cref="Session.Tick"/> called once, within <see cref="TickInterval"/>.</summary>
    internal void TickSoon(Session session)
    {
        lock (_lock)
        {
            _untold.Add(session);
            if (_untold.Count == 1)
                _tick.Change(TickInterval, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Shrinks the largest logs until the rest fits. The caller holds no session's lock.</summary>
    internal void Trim()
    {
        while (Free < 0 && FindLargest() is { } largest)
        {
            if (!largest.ShrinkLog())
                continue;
            Interlocked.Increment(ref _unprotected);
            Unprotected?.Invoke(largest);
        }
    }

    private Session? FindLargest()
    {
        var (largest, most) = (default(Session), 0);
        lock (_lock)
        {
            foreach (var session in _sessions)
            {
                if (session.DroppableBytes is var bytes && bytes > most)
                    (largest, most) = (session, bytes);
            }
        }

        return largest;
    }

    // On the pool, since the tunnel that needs the room holds its own lock.
    private void TrimSoon()
    {
        if (Held > 0 && Free < 0 && Interlocked.Exchange(ref _isTrimQueued, 1) == 0)
            ThreadPool.UnsafeQueueUserWorkItem(static keeper => keeper.TrimQueued(), this, preferLocal: false);
    }

    private void TrimQueued()
    {
        Volatile.Write(ref _isTrimQueued, 0);
        Trim();
    }

    private void Tick()
    {
        List<Session> untold;
        lock (_lock)
            (untold, _untold) = (_untold, []);
        Connections.Burst.Begin(); // the acknowledgements of one tunnel share a message
        try
        {
            untold.ForEach(static session => session.Tick());
        }
        finally
        {
            Connections.Burst.End();
        }
    }
}

using Pico.Tunnel.Resuming;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// Holds what the sessions of one agent or forwarder share: the memory for their replay logs, and one timer for delayed acknowledgements.
/// A sender whose log is full waits. Only the logs of stalled readers are ever dropped, as <see cref="SessionBudget"/> decides. Thread-safe.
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
    private long _unprotected;

    /// <summary>Makes the keeper for the tunnels that have <paramref name="options"/>.</summary>
    public SessionKeeper(TunnelOptions options, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(options);
        (_budget, Budget) = (options.ReplayBudget, new SessionBudget(options.ReplayBudget, time));
        Room = options.HasMemoryLimit ? (int)_budget.Total : 0;
        _tick = (options.Timers ?? time).CreateTimer(
            static keeper => ((SessionKeeper)keeper!).Tick(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Called with the number of sessions that have just dropped unacknowledged bytes. Until its peer catches up, such a session cannot survive losing its leg.
    /// </summary>
    public Action<int>? Unprotected { get; init; }

    /// <inheritdoc cref="Protocol.SessionTicket.Room"/>
    public int Room { get; }

    /// <summary>The bytes of the budget that the sessions' replay logs hold.</summary>
    public long Held => _budget.HeldBySessions;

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

    internal SessionBudget Budget { get; }

    internal TimeProvider Time => Budget.Time;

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

    /// <summary>Schedules one call of <see cref="Session.Tick"/> within <see cref="TickInterval"/>.</summary>
    internal void TickSoon(Session session)
    {
        lock (_lock)
        {
            _untold.Add(session);
            if (_untold.Count == 1)
                _tick.Change(TickInterval, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>
    /// Discards the replay logs of sessions whose peers have stopped reading, if a transfer of <paramref name="endpoint"/> needs their memory.
    /// The caller must hold no session's lock.
    /// </summary>
    internal void MakeRoom(string endpoint)
    {
        if (!Budget.TryBeginSearch(endpoint))
            return;
        // Skip sessions on silent tunnels. Their readers only seem stalled, and a resume will soon need their replay logs.
        var sessions = Array.FindAll(All, static session => !session.Tunnel.IsSilent);
        var chosen = Budget.ChooseDropped(Array.ConvertAll(sessions, static session => session.Sender)).ToHashSet();
        var count = sessions.Count(session => chosen.Contains(session.Sender) && session.DropLog());
        if (count == 0)
            return;
        Interlocked.Add(ref _unprotected, count);
        Unprotected?.Invoke(count);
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

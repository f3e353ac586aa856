namespace Pico.Tunnel.Sessions;

/// <summary>
/// Limits a session's writes to what its replay log can keep. It has no timer and no I/O. The caller holds the session's lock.
/// <code>
///   1 the leg is up to date                    a write goes into the log and to the leg, up to the log's budget share
///   2 the log is full                          the write waits for an acknowledgement
///   3 the log is replaying to a new leg        a write goes into the log only, at half of the reader's pace
///   4 there is no leg                          a write waits
/// </code>
/// A log that exceeds its share also accepts writes at half of the reader's pace, because a database would treat a full stop as a stall.
/// </summary>
/// <param name="state">The session's counts.</param>
/// <param name="budget">Gives the log its memory.</param>
/// <param name="endpoint">The endpoint whose part of the budget the log uses.</param>
internal sealed class SessionSender(SessionState state, SessionBudget budget, string endpoint)
{
    /// <summary>A reader that has acknowledged nothing for this long is stalled.</summary>
    public static readonly TimeSpan StalledAfter = TimeSpan.FromSeconds(5);

    private readonly SessionLog _log = new();
    private long? _replayed; // state 3: the next position to replay
    private long _acknowledged; // at the last Trim
    private int _earned; // bytes that the replay log may add beyond its budget share, earned by acknowledgements
    private bool _isAsking;

    // SessionBudget.ChooseDropped reads these without the lock.
    private long _movedAt;
    private volatile int _held;
    private volatile int _droppable;
    private volatile bool _hasLeg = true;
    private volatile bool _isWaiting; // 2
    private volatile bool _hasWaited; // the last acknowledgement has ended a wait

    /// <summary>The endpoint whose part of the budget the replay log uses.</summary>
    public string Endpoint => endpoint;

    /// <summary>The position of the replay log's oldest byte.</summary>
    public long KeptFrom => _log.Start;

    /// <summary>True while unacknowledged bytes are being resent on a new leg (state 3).</summary>
    public bool IsReplaying => _replayed is not null;

    /// <summary>How many bytes the new leg still needs from the replay log.</summary>
    public long LeftToReplay => state.Written - _replayed ?? 0;

    /// <summary>The replay log's bytes charged to the budget. Thread-safe.</summary>
    public int Held => _held;

    /// <summary>About how many bytes <see cref="Drop"/> would free. Thread-safe.</summary>
    public int DroppableBytes => _droppable;

    /// <summary>True if the replay log uses budget, and the peer has stopped acknowledging although the session has a leg. Thread-safe.</summary>
    public bool IsStalled => _held > 0 && _hasLeg && budget.Time.GetElapsedTime(Volatile.Read(ref _movedAt)) >= StalledAfter;

    /// <summary>True if the writer is repeatedly blocked by a full replay log, although the reader makes progress. Thread-safe.</summary>
    public bool IsHeldBack => _isWaiting && _hasWaited && _hasLeg && budget.Time.GetElapsedTime(Volatile.Read(ref _movedAt)) < StalledAfter;

    private bool LacksBytes => _log.Start > state.Acknowledged;

    /// <summary>Appends as much of <paramref name="data"/> as fits to the replay log, and returns the count. The rest must wait.</summary>
    public int Write(ReadOnlySpan<byte> data)
    {
        if (state.Acknowledged != _acknowledged)
            Trim(); // even a refused resume can acknowledge bytes
        if (!_hasLeg || _isWaiting) // 4, 2
            return 0;
        var wanted = Math.Min(_log.FindGrowth(data.Length), IsReplaying ? _earned : int.MaxValue); // 3
        var taken = wanted == 0 ? 0 : budget.Take(endpoint, _held, wanted, _earned);
        if (_held == 0 && taken > 0)
            RecordMove();
        var count = _log.Append(data, spare: taken);
        _earned = Math.Max(0, _earned - (_log.Held - _held));
        _held += taken;
        state.Write(count);
        // During a replay, the log can be full of acknowledged bytes. No acknowledgement may follow then, so the replay's end wakes the writer.
        _isWaiting = count < data.Length && state.Written - state.Acknowledged >= SessionLog.FreeBytes;
        Account();
        return count;
    }

    /// <summary>
    /// Frees acknowledged bytes. Bytes not yet replayed stay even if acknowledged, because a leg cannot have gaps.
    /// Returns true if this unblocks the writer.
    /// </summary>
    public bool Trim()
    {
        _log.Trim(Math.Min(state.Acknowledged, _replayed ?? long.MaxValue));
        Account();
        var taken = state.Acknowledged - _acknowledged;
        if (taken == 0)
            return false;
        (_acknowledged, _earned) = (state.Acknowledged, (int)Math.Min(_earned + (taken / 2), _held));
        if (_held > 0 || _isWaiting)
            RecordMove();
        (_hasWaited, _isWaiting) = (_isWaiting, false);
        return _hasWaited;
    }

    /// <summary>If the reader is stalled, frees the bytes already sent on the leg. Returns true if that has just made the session unresumable.</summary>
    public bool Drop()
    {
        if (_droppable == 0 || !IsStalled)
            return false;
        var wasProtected = !LacksBytes;
        _log.Trim(_replayed ?? long.MaxValue);
        Account();
        return wasProtected && LacksBytes;
    }

    /// <summary>
    /// Records the start or end of a resume attempt. Nothing is dropped during an attempt, since its ticket tells the peer what the replay log holds.
    /// </summary>
    public void RecordAsking(bool isAsking)
    {
        _isAsking = isAsking;
        Account();
    }

    /// <summary>The leg is lost.</summary>
    public void RecordLoss()
    {
        (_hasLeg, _replayed) = (false, null);
        Account();
    }

    /// <summary>Starts a new leg at the acknowledged position. Returns true if a replay is needed.</summary>
    public bool RecordLeg()
    {
        RecordMove(); // time without a leg does not count as a stall
        (_hasLeg, _isAsking) = (true, false);
        _replayed = state.Acknowledged < state.Written ? state.Acknowledged : null;
        Trim();
        return IsReplaying;
    }

    /// <summary>Copies the next bytes to replay. Returns 0 when the replay is complete, and direct writes resume.</summary>
    public int Replay(Span<byte> target)
    {
        var count = _replayed is { } position ? _log.Read(position, target) : 0;
        _replayed = count == 0 ? null : _replayed + count;
        _log.Trim(Math.Min(state.Acknowledged, _replayed ?? long.MaxValue));
        Account();
        return count;
    }

    /// <summary>Frees the replay log when the session ends.</summary>
    public void Release()
    {
        (_hasLeg, _replayed) = (false, null);
        _log.Trim(long.MaxValue);
        Account();
    }

    private void RecordMove() => Volatile.Write(ref _movedAt, budget.Time.GetTimestamp());

    private void Account()
    {
        budget.Return(endpoint, _held - _log.Held);
        _held = _log.Held;
        _droppable = _hasLeg && !_isAsking ? (int)Math.Min(_held, _replayed - _log.Start ?? _held) : 0;
    }
}

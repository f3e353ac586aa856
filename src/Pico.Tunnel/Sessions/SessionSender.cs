namespace Pico.Tunnel.Sessions;

/// <summary>
/// Decides how much one end of a session may write: no more than its log can keep. It has no timer and no I/O, and its owner guards it.
/// <code>
///   1 a leg is there, and has had all bytes    a write goes into the log and to the leg, as far as the log's share reaches
///   2 the log is full                          the write waits until the peer has taken something
///   3 a new leg still gets the log             a write goes into the log only, at half of the reader's pace
///   4 there is no leg                          a write waits
/// </code>
/// A log that is larger than its share also takes half of what its reader does. A database would take a writer that stands still for stalled.
/// </summary>
/// <param name="state">The session's counts.</param>
/// <param name="budget">Gives the log its memory.</param>
/// <param name="endpoint">The endpoint whose part of the budget the log uses.</param>
internal sealed class SessionSender(SessionState state, SessionBudget budget, string endpoint)
{
    /// <summary>A reader that has taken nothing for so long is stalled.</summary>
    public static readonly TimeSpan StalledAfter = TimeSpan.FromSeconds(5);

    private readonly SessionLog _log = new();
    private long? _replayed; // 3: where the new leg goes on
    private long _acknowledged; // at the last Trim
    private int _earned; // what the log may take beyond its share
    private bool _isAsking;

    // The search for logs to drop reads these without the lock.
    private long _movedAt;
    private volatile int _held;
    private volatile int _droppable;
    private volatile bool _hasLeg = true;
    private volatile bool _isWaiting; // 2
    private volatile bool _hasWaited; // the last acknowledgement has ended a wait

    /// <summary>The endpoint whose part of the budget the log uses.</summary>
    public string Endpoint => endpoint;

    /// <summary>The position of the log's oldest byte.</summary>
    public long KeptFrom => _log.Start;

    /// <summary>True while the bytes of a write reach the leg from the log (3).</summary>
    public bool IsReplaying => _replayed is not null;

    /// <summary>How many bytes the new leg still needs from the log.</summary>
    public long LeftToReplay => state.Written - _replayed ?? 0;

    /// <summary>What the log holds of the budget. Any thread.</summary>
    public int Held => _held;

    /// <summary>About how much of that <see cref="Drop"/> would give back. Any thread.</summary>
    public int DroppableBytes => _droppable;

    /// <summary>True if the log holds some of the budget for a reader that could take it, and does not. Any thread.</summary>
    public bool IsStalled => _held > 0 && _hasLeg && budget.Time.GetElapsedTime(Volatile.Read(ref _movedAt)) >= StalledAfter;

    /// <summary>True if the writer waits for room once more, although its reader has taken bytes meanwhile. Any thread.</summary>
    public bool IsHeldBack => _isWaiting && _hasWaited && _hasLeg && budget.Time.GetElapsedTime(Volatile.Read(ref _movedAt)) < StalledAfter;

    private bool LacksBytes => _log.Start > state.Acknowledged;

    /// <summary>Counts and keeps the first bytes of <paramref name="data"/>, and gives their number. For the rest, the writer has to wait.</summary>
    public int Write(ReadOnlySpan<byte> data)
    {
        if (state.Acknowledged != _acknowledged)
            Trim(); // a resume that was refused has acknowledged too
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
        // A replay can keep bytes that are acknowledged already. No acknowledgement need follow then, but its end does.
        _isWaiting = count < data.Length && state.Written - state.Acknowledged >= SessionLog.FreeBytes;
        Account();
        return count;
    }

    /// <summary>
    /// Forgets what the peer has taken. A leg has no gaps, so what it still needs stays, even if the peer has that from the leg before.
    /// True if that ends the writer's wait for room.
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

    /// <summary>If the reader is stalled, forgets the bytes that the leg has had. True if the session was protected until now, and is not any more.</summary>
    public bool Drop()
    {
        if (_droppable == 0 || !IsStalled)
            return false;
        var wasProtected = !LacksBytes;
        _log.Trim(_replayed ?? long.MaxValue);
        Account();
        return wasProtected && LacksBytes;
    }

    /// <summary>A resume begins, or has ended. Meanwhile nothing is dropped, since the peer was told what the log has.</summary>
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

    /// <summary>A new leg begins behind what the peer has acknowledged. True if it needs bytes from the log.</summary>
    public bool RecordLeg()
    {
        RecordMove(); // a reader without a leg could take nothing
        (_hasLeg, _isAsking) = (true, false);
        _replayed = state.Acknowledged < state.Written ? state.Acknowledged : null;
        Trim();
        return IsReplaying;
    }

    /// <summary>Copies the next bytes for the new leg. 0 when that has all, and writes go to it again.</summary>
    public int Replay(Span<byte> target)
    {
        var count = _replayed is { } position ? _log.Read(position, target) : 0;
        _replayed = count == 0 ? null : _replayed + count;
        _log.Trim(Math.Min(state.Acknowledged, _replayed ?? long.MaxValue));
        Account();
        return count;
    }

    /// <summary>The session is over.</summary>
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

namespace Pico.Tunnel.Sessions;

/// <summary>
/// Decides when one end of a session may write, and what its log keeps. Its owner guards it, and tells it the time.
/// <code>
///   1 a leg is there, and has had all bytes     a write goes into the log and to the leg; the log may drop its oldest bytes
///   2 a resume is under way                     the log drops nothing, so a write waits unless there is room
///   3 no leg, or a new one still gets the log   a write waits
///   4 a move has failed for dropped bytes       a write waits, for up to 5 s, so that the peer catches up
/// </code>
/// </summary>
/// <param name="state">The session's counts.</param>
/// <param name="keeper">Has the budget.</param>
internal sealed class SessionSender(SessionState state, SessionKeeper keeper)
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    private readonly SessionLog _log = new();
    private long? _replayed; // 3: where the new leg goes on
    private long? _pausedAt; // 4
    private bool _isAsking; // 2
    private bool _hasLeg = true;
    private int _held;
    private volatile int _droppable;

    /// <summary>The position of the log's oldest byte.</summary>
    public long KeptFrom => _log.Start;

    /// <summary>What the log could give back to the budget now. Any thread.</summary>
    public int DroppableBytes => _droppable;

    /// <summary>How many bytes the new leg still needs from the log.</summary>
    public long LeftToReplay => state.Written - _replayed ?? 0;

    private bool LacksBytes => _log.Start > state.Acknowledged;

    /// <summary>Null if <paramref name="count"/> bytes may be written now. Else for how long at most to wait for a change.</summary>
    public TimeSpan? FindWait(int count)
    {
        var lacksRoom = _isAsking && _log.Length + count > SessionLog.FreeBytes && keeper.Free < count;
        if (!_hasLeg || _replayed is not null || lacksRoom) // 3, 2
            return Timeout.InfiniteTimeSpan;
        if (_pausedAt is { } paused && LongestPause - keeper.Time.GetElapsedTime(paused) is { TotalMilliseconds: >= 1 } left) // 4
            return left;
        _pausedAt = null;
        return null; // 1
    }

    /// <summary>Counts and keeps bytes that the caller writes to the leg next.</summary>
    public void Write(ReadOnlySpan<byte> data)
    {
        state.Write(data.Length);
        _log.Append(data);
        Account();
    }

    /// <summary>Forgets what the peer has taken. A leg has no gaps, so what it still needs stays, even if the peer has that from the leg before.</summary>
    public void Trim()
    {
        _log.Trim(Math.Min(state.Acknowledged, _replayed ?? long.MaxValue));
        Account();
    }

    /// <summary>Gives the log's memory back, unless a leg is about to need it. True if the session was protected until now, and is not any more.</summary>
    public bool Shrink()
    {
        var wasProtected = !LacksBytes;
        if (_droppable > 0)
            _log.Shrink();
        Account();
        return wasProtected && LacksBytes;
    }

    /// <summary>A resume begins, or has ended.</summary>
    public void RecordAsking(bool isAsking)
    {
        _isAsking = isAsking;
        Account();
    }

    /// <summary>A move was refused for dropped bytes. If those were this end's, it pauses.</summary>
    public void RecordBehind()
    {
        if (LacksBytes)
            _pausedAt = keeper.Time.GetTimestamp();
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
        (_hasLeg, _isAsking, _pausedAt) = (true, false, null);
        _replayed = state.Acknowledged < state.Written ? state.Acknowledged : null;
        Trim();
        return _replayed is not null;
    }

    /// <summary>Copies the next bytes for the new leg. 0 when that has all, and writes may go on.</summary>
    public int Replay(Span<byte> target)
    {
        var count = _replayed is { } position ? _log.Read(position, target) : 0;
        _replayed = count == 0 ? null : _replayed + count;
        Trim();
        return count;
    }

    /// <summary>The session is over.</summary>
    public void Release()
    {
        (_hasLeg, _replayed) = (false, null);
        _log.Trim(long.MaxValue);
        Account();
    }

    private void Account()
    {
        keeper.Account(_log.Held - _held);
        _held = _log.Held;
        _droppable = _hasLeg && !_isAsking && _replayed is null ? _held : 0;
    }
}

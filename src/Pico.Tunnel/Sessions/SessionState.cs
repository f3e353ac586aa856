using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// Tracks the byte positions and half-closes at either end of a session, and decides when to acknowledge. It has no clock, lock or I/O.
/// <code>
///   sending     0 ─── Acknowledged ─── Written ─ (end)       the replay log has the bytes from KeptFrom on
///   receiving   0 ─── told ─── Taken ─── (the peer's end)
/// </code>
/// A half-close ("end") counts as one more byte, and is delivered and acknowledged like data.
/// </summary>
/// <param name="peerRoom">The <see cref="SessionTicket.Room"/> of the other end.</param>
internal sealed class SessionState(int peerRoom = 0)
{
    /// <summary>
    /// The lowest acknowledgement threshold in bytes. It is half of a replay log's guaranteed size, so that successive small queries always fit.
    /// </summary>
    private const int TellAfter = SessionLog.FreeBytes / 2;

    /// <summary>
    /// Long transfers are acknowledged less often, since each PROGRESS costs a message on every hop.
    /// The threshold is 1/RunParts of the recently consumed bytes or of the sender's replay log capacity, whichever is less, up to <see cref="MaxUntold"/>.
    /// A blocked sender is acknowledged sooner.
    /// </summary>
    private const int RunParts = 32;

    private const int MaxUntold = 256 * 1024;

    private long _bytesAtLastUse = -1;
    private long _run; // the bytes taken since this end's last write or tick
    private long _peerEnd;
    private long _told;
    private long _urgent; // this end has requested prompt acknowledgements up to this position
    private long _peerUrgent;
    private uint _attempt;

    /// <summary>How many bytes this end has written.</summary>
    public long Written { get; private set; }

    /// <summary>True once this end has half-closed.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>How many bytes the peer has acknowledged, counting the half-close as one.</summary>
    public long Acknowledged { get; private set; }

    /// <summary>How many of the peer's bytes this end has consumed.</summary>
    public long Taken { get; private set; }

    /// <summary>True once this end has consumed the peer's half-close.</summary>
    public bool HasTakenEnd { get; private set; }

    /// <summary>True until the forwarder sends something on its first leg. Before that, the agent would not wait for a resume.</summary>
    public bool OwesConfirmation { get; set; }

    /// <summary>True if this end has half-closed, and has consumed the peer's half-close.</summary>
    public bool HaveBothEnded => HasTakenEnd && HasEnded;

    /// <summary>True if both ends have consumed all data and half-closes.</summary>
    public bool IsComplete => HaveBothEnded && Acknowledged > Written;

    /// <summary>True if a delayed acknowledgement or confirmation is pending.</summary>
    public bool HasUntold => OwesConfirmation || _told != Position;

    /// <summary>True if the peer has requested prompt acknowledgements, and enough was consumed to send one.</summary>
    public bool IsAwaited => _told < _peerUrgent && Position - _told >= TellAfter;

    /// <summary>The bytes left between <see cref="Taken"/> and the peer's half-close; null until the peer has half-closed.</summary>
    public long? LeftToTake => _peerEnd == 0 ? null : _peerEnd - 1 - Taken;

    private long Position => Taken + (HasTakenEnd ? 1 : 0);

    private long Length => Written + (HasEnded ? 1 : 0);

    public void Write(int count) => (Written, OwesConfirmation, _run) = (Written + count, false, 0);

    /// <summary>
    /// Requests prompt acknowledgements because the replay log is full. Returns true if PROGRESS must be sent now.
    /// To save frames, the request covers twice the bytes in flight.
    /// </summary>
    public bool Urge()
    {
        if (Written <= _urgent || Written <= Acknowledged)
            return false;
        _urgent = Written + (Written - Acknowledged);
        return true;
    }

    /// <summary>Records this end's half-close. The caller must send PROGRESS at once.</summary>
    public void End() => HasEnded = true;

    /// <summary>
    /// Records <paramref name="count"/> consumed bytes, and the peer's half-close if <paramref name="isEnd"/>. Returns true if PROGRESS must be sent now.
    /// </summary>
    public bool Take(long count, bool isEnd)
    {
        (Taken, HasTakenEnd, _run) = (Taken + count, HasTakenEnd || isEnd, _run + count);
        var untold = Math.Clamp(Math.Min(_run, peerRoom == 0 ? long.MaxValue : peerRoom) / RunParts, TellAfter, MaxUntold);
        // The peer cannot finish until this end half-closes too, which usually follows at once. So one PROGRESS covers both half-closes.
        return (isEnd && HasEnded) || OwesConfirmation || IsAwaited || Position - _told >= untold;
    }

    /// <summary>Handles the timer for delayed acknowledgements. Returns true if PROGRESS must be sent.</summary>
    public bool Tick()
    {
        _run = 0;
        return HasUntold;
    }

    /// <summary>Builds the next PROGRESS, and marks it as sent.</summary>
    public SessionProgress NextReport()
    {
        (_told, OwesConfirmation) = (Position, false);
        return new(Position, HasEnded ? Length : 0, Urgent: _urgent > Acknowledged ? _urgent : 0);
    }

    /// <summary>Applies the peer's PROGRESS. Returns false if its positions are impossible.</summary>
    public bool TryApply(SessionProgress progress)
    {
        var isEndWrong = progress.End != 0 && (progress.End <= Taken || (_peerEnd != 0 && progress.End != _peerEnd));
        if (progress.Taken > Length || isEndWrong)
            return false;
        (Acknowledged, _peerEnd) = (Math.Max(Acknowledged, progress.Taken), Math.Max(_peerEnd, progress.End));
        _peerUrgent = Math.Max(_peerUrgent, progress.Urgent);
        return true;
    }

    /// <summary>Builds the ticket for the forwarder's next resume attempt.</summary>
    /// <param name="session">Names the session.</param>
    /// <param name="keptFrom">The oldest byte of this end's replay log.</param>
    /// <param name="isMove">This end still has a leg.</param>
    public SessionTicket Ask(SessionTicket session, long keptFrom, bool isMove) =>
        session with { Attempt = ++_attempt, IsMove = isMove, Taken = Position, From = keptFrom };

    /// <summary>Validates a resume attempt at the agent. Returns <see cref="StreamError.None"/>, or the code to refuse it with.</summary>
    /// <param name="asked">The attempt's ticket.</param>
    /// <param name="keptFrom">The oldest byte of this end's replay log.</param>
    public StreamError ValidateResume(SessionTicket asked, long keptFrom)
    {
        if (asked.Attempt <= _attempt)
            return StreamError.Cancelled; // the attempt is stale, or a duplicate from another route
        _attempt = asked.Attempt;
        if (!TryApply(new(asked.Taken)))
            return StreamError.UnknownSession;
        var lacksBytes = keptFrom > Acknowledged || asked.From > Taken;
        return !lacksBytes ? StreamError.None : asked.IsMove ? StreamError.SessionBehind : StreamError.UnknownSession;
    }

    /// <summary>Builds the agent's ACCEPT ticket for a resume. The agent resends from the first unacknowledged byte.</summary>
    public SessionTicket Answer(SessionTicket session) => session with { Taken = Position, From = Math.Min(Acknowledged, Written) };

    /// <summary>Applies the agent's ACCEPT ticket at the forwarder. Returns false if bytes would be lost in either direction.</summary>
    public bool TryTakeAnswer(SessionTicket answer, long keptFrom) =>
        answer.From <= Taken && answer.Taken >= Acknowledged && TryApply(new(answer.Taken)) && keptFrom <= Acknowledged;

    /// <summary>True at the first call, and then if the session has carried a byte since the call before.</summary>
    public bool TakeUse()
    {
        var before = _bytesAtLastUse;
        return (_bytesAtLastUse = Written + Taken) != before;
    }
}

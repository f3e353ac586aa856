using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// The counts and ends of one end of a session, and what follows from them. Both ends use it. It has no clock, lock or I/O.
/// <code>
///   sending     0 ─── Acknowledged ─── Written ─ (end)       the log has the bytes from KeptFrom on
///   receiving   0 ─── told ─── Taken ─── (the peer's end)
/// </code>
/// An end counts as one more byte, so it is delivered and acknowledged like one.
/// </summary>
/// <param name="peerRoom">The <see cref="SessionTicket.Room"/> of the other end.</param>
internal sealed class SessionState(int peerRoom = 0)
{
    /// <summary>Half of what every session may keep, so that a row of small queries stays protected.</summary>
    private const int TellAfter = SessionLog.FreeBytes / 2;

    /// <summary>
    /// A long transfer is acknowledged less often, since each PROGRESS is a message on every hop. The sender then keeps at most this part of what
    /// it has just sent, or of its room, and no more than <see cref="MaxUntold"/>. One that waits for room is told sooner.
    /// </summary>
    private const int RunParts = 32;

    private const int MaxUntold = 256 * 1024;

    private long _bytesAtLastUse = -1;
    private long _run; // the bytes taken since this end's last write or tick
    private long _peerEnd;
    private long _told;
    private long _urgent; // this end has asked to be told without delay up to here
    private long _peerUrgent;
    private uint _attempt;

    /// <summary>How many bytes this end has written.</summary>
    public long Written { get; private set; }

    /// <summary>True once this end has ended its direction.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>How much of this end's bytes and end the peer has taken.</summary>
    public long Acknowledged { get; private set; }

    /// <summary>How many of the peer's bytes this end has taken.</summary>
    public long Taken { get; private set; }

    /// <summary>True once this end has taken the peer's end.</summary>
    public bool HasTakenEnd { get; private set; }

    /// <summary>True while the forwarder has sent nothing on its first leg. Until it does, the agent would not wait for it.</summary>
    public bool OwesConfirmation { get; set; }

    /// <summary>True if this end has ended, and has taken the peer's end.</summary>
    public bool HaveBothEnded => HasTakenEnd && HasEnded;

    /// <summary>True if both ends have taken everything.</summary>
    public bool IsComplete => HaveBothEnded && Acknowledged > Written;

    /// <summary>True if the peer lacks something that can wait for the next tick.</summary>
    public bool HasUntold => OwesConfirmation || _told != Position;

    /// <summary>True if the peer waits for room, and this end has taken enough to give it some.</summary>
    public bool IsAwaited => _told < _peerUrgent && Position - _told >= TellAfter;

    /// <summary>How many bytes the peer has sent before its end, beyond <see cref="Taken"/>; null while it has not ended.</summary>
    public long? LeftToTake => _peerEnd == 0 ? null : _peerEnd - 1 - Taken;

    private long Position => Taken + (HasTakenEnd ? 1 : 0);

    private long Length => Written + (HasEnded ? 1 : 0);

    /// <summary>This end writes <paramref name="count"/> bytes.</summary>
    public void Write(int count) => (Written, OwesConfirmation, _run) = (Written + count, false, 0);

    /// <summary>
    /// This end waits for room in its log. True if the peer is to be told at once. That holds for as many bytes again as are under way, which saves frames.
    /// </summary>
    public bool Urge()
    {
        if (Written <= _urgent || Written <= Acknowledged)
            return false;
        _urgent = Written + (Written - Acknowledged);
        return true;
    }

    /// <summary>This end ends its direction. The peer is to be told at once.</summary>
    public void End() => HasEnded = true;

    /// <summary>
    /// This end has taken <paramref name="count"/> bytes, and then the end if <paramref name="isEnd"/>. True if the peer is to be told at once.
    /// </summary>
    public bool Take(long count, bool isEnd)
    {
        (Taken, HasTakenEnd, _run) = (Taken + count, HasTakenEnd || isEnd, _run + count);
        var untold = Math.Clamp(Math.Min(_run, peerRoom == 0 ? long.MaxValue : peerRoom) / RunParts, TellAfter, MaxUntold);
        // The peer cannot finish before this end has ended too, which usually follows at once. One PROGRESS then tells both.
        return (isEnd && HasEnded) || OwesConfirmation || IsAwaited || Position - _told >= untold;
    }

    /// <summary>The time for what could wait has come. True if the peer is to be told.</summary>
    public bool Tick()
    {
        _run = 0;
        return HasUntold;
    }

    /// <summary>What to tell the peer now.</summary>
    public SessionProgress Tell()
    {
        (_told, OwesConfirmation) = (Position, false);
        return new(Position, HasEnded ? Length : 0, Urgent: _urgent > Acknowledged ? _urgent : 0);
    }

    /// <summary>Takes what the peer has told. False if that cannot be true.</summary>
    public bool TryApply(SessionProgress progress)
    {
        var isEndWrong = progress.End != 0 && (progress.End <= Taken || (_peerEnd != 0 && progress.End != _peerEnd));
        if (progress.Taken > Length || isEndWrong)
            return false;
        (Acknowledged, _peerEnd) = (Math.Max(Acknowledged, progress.Taken), Math.Max(_peerEnd, progress.End));
        _peerUrgent = Math.Max(_peerUrgent, progress.Urgent);
        return true;
    }

    /// <summary>The forwarder's next try to resume.</summary>
    /// <param name="session">Names the session.</param>
    /// <param name="keptFrom">The oldest byte of this end's log.</param>
    /// <param name="isMove">This end still has a leg.</param>
    public SessionTicket Ask(SessionTicket session, long keptFrom, bool isMove) =>
        session with { Attempt = ++_attempt, IsMove = isMove, Taken = Position, From = keptFrom };

    /// <summary>The agent's verdict on a try: <see cref="StreamError.None"/>, or the code to refuse it with.</summary>
    /// <param name="asked">The try.</param>
    /// <param name="keptFrom">The oldest byte of this end's log.</param>
    public StreamError Judge(SessionTicket asked, long keptFrom)
    {
        if (asked.Attempt <= _attempt)
            return StreamError.Cancelled; // it comes late, or by a second way
        _attempt = asked.Attempt;
        if (!TryApply(new(asked.Taken)))
            return StreamError.UnknownSession;
        var lacksBytes = keptFrom > Acknowledged || asked.From > Taken;
        return !lacksBytes ? StreamError.None : asked.IsMove ? StreamError.SessionBehind : StreamError.UnknownSession;
    }

    /// <summary>The agent's answer to a try that it has taken. Its bytes begin behind all that the forwarder is known to have.</summary>
    public SessionTicket Answer(SessionTicket session) => session with { Taken = Position, From = Math.Min(Acknowledged, Written) };

    /// <summary>The forwarder takes the agent's answer. False if bytes would be lost in either direction.</summary>
    public bool TryTakeAnswer(SessionTicket answer, long keptFrom) =>
        answer.From <= Taken && answer.Taken >= Acknowledged && TryApply(new(answer.Taken)) && keptFrom <= Acknowledged;

    /// <summary>True at the first call, and then if the session has carried a byte since the call before.</summary>
    public bool TakeUse()
    {
        var before = _bytesAtLastUse;
        return (_bytesAtLastUse = Written + Taken) != before;
    }
}

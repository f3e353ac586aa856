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
internal sealed class SessionState
{
    /// <summary>Half of what every session may keep, so that a row of small queries stays protected.</summary>
    private const int TellAfter = SessionLog.FreeBytes / 2;

    private long _peerEnd;
    private long _told;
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

    /// <summary>How many bytes the peer has sent before its end, beyond <see cref="Taken"/>; null while it has not ended.</summary>
    public long? LeftToTake => _peerEnd == 0 ? null : _peerEnd - 1 - Taken;

    private long Position => Taken + (HasTakenEnd ? 1 : 0);

    private long Length => Written + (HasEnded ? 1 : 0);

    /// <summary>This end writes <paramref name="count"/> bytes.</summary>
    public void Write(int count) => (Written, OwesConfirmation) = (Written + count, false);

    /// <summary>This end ends its direction. The peer is to be told at once.</summary>
    public void End() => HasEnded = true;

    /// <summary>
    /// This end has taken <paramref name="count"/> bytes, and then the end if <paramref name="isEnd"/>. True if the peer is to be told at once.
    /// </summary>
    public bool Take(long count, bool isEnd)
    {
        (Taken, HasTakenEnd) = (Taken + count, HasTakenEnd || isEnd);
        return isEnd || OwesConfirmation || Position - _told >= TellAfter;
    }

    /// <summary>What to tell the peer now.</summary>
    public SessionProgress Tell()
    {
        (_told, OwesConfirmation) = (Position, false);
        return new(Position, HasEnded ? Length : 0);
    }

    /// <summary>Takes what the peer has told. False if that cannot be true.</summary>
    public bool TryApply(SessionProgress progress)
    {
        var isEndWrong = progress.End != 0 && (progress.End <= Taken || (_peerEnd != 0 && progress.End != _peerEnd));
        if (progress.Taken > Length || isEndWrong)
            return false;
        (Acknowledged, _peerEnd) = (Math.Max(Acknowledged, progress.Taken), Math.Max(_peerEnd, progress.End));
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
}

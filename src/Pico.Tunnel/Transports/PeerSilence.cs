namespace Pico.Tunnel.Transports;

/// <summary>
/// Decides whether the host of a peer that owes an acknowledgement is dead. It is if it has said nothing for a minute, although it was asked several times.
/// A live peer that only stops reading answers each time, however rarely the kernel asks. <c>TCP_USER_TIMEOUT</c> would cut that one too.
/// </summary>
internal struct PeerSilence
{
    /// <summary>
    /// How long a host may be silent. The kernel doubles its pauses between tries, so a session is sure to outlast an outage of half of that.
    /// </summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    /// <summary>The kernel asks a peer without room as rarely as every two minutes, and one answer may get lost.</summary>
    private const int MinUnanswered = 3;

    private TimeSpan? _since;
    private uint _retransmissionsBefore;

    /// <summary>Takes what the kernel says at <paramref name="now"/>. True if the host is dead.</summary>
    public bool Record(TcpDelivery delivery, TimeSpan now)
    {
        if (!delivery.IsPending)
        {
            _since = null;
            return false;
        }

        // The silence of an idle connection does not count, so it begins with the first sample that finds bytes pending.
        if (_since is not { } since || delivery.SinceHeard < now - since)
        {
            (_since, _retransmissionsBefore) = (now, delivery.Retransmissions);
            return false;
        }

        var unanswered = unchecked(delivery.Retransmissions - _retransmissionsBefore) + delivery.UnansweredProbes;
        return now - since >= Limit && unanswered >= MinUnanswered;
    }
}

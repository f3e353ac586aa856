namespace Pico.Tunnel.Transports;

/// <summary>
/// Declares a peer's host dead if data is pending, and several retransmissions or probes go unanswered for a minute.
/// A live peer that merely stops reading answers every window probe. <c>TCP_USER_TIMEOUT</c> is unsuitable, because it would cut that peer too.
/// </summary>
internal struct PeerSilence
{
    /// <summary>
    /// How long a host may be silent. Retransmission intervals double, so a connection is only sure to survive an outage half as long.
    /// </summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    /// <summary>Several attempts must go unanswered, because zero-window probes can be two minutes apart, and one answer may get lost.</summary>
    private const int MinUnanswered = 3;

    private TimeSpan? _since;
    private uint _retransmissionsBefore;

    /// <summary>Records a sample taken at <paramref name="now"/>. Returns true if the host is dead.</summary>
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

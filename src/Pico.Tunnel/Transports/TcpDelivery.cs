namespace Pico.Tunnel.Transports;

/// <summary>What the kernel says of the bytes that were sent on a connection.</summary>
/// <param name="IsPending">Some of them are not acknowledged yet, or not even sent.</param>
/// <param name="SinceHeard">The time since the peer's last acknowledgement.</param>
/// <param name="Retransmissions">How many segments were sent again since the connection began.</param>
/// <param name="UnansweredProbes">The number of zero-window probes since the peer last answered.</param>
internal readonly record struct TcpDelivery(bool IsPending, TimeSpan SinceHeard, uint Retransmissions, int UnansweredProbes);

using System.Net.Sockets;
using Pico.Agent.Net;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Dialing;

/// <summary>
/// Detects a TLS handshake that hangs because the path drops large packets, such as those with a post-quantum key or certificate chain.
/// A busy node is silent too, but causes no retransmissions or gaps. So this checks the kernel's TCP state, and not only the clock.
/// </summary>
internal static class HandshakeWatch
{
    /// <summary>The minimum time between polls. Most handshakes finish before the first poll.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>The minimum number of round trips between polls. A randomly lost packet has been retransmitted by then.</summary>
    private const int RoundTrips = 4;

    private const int SignsInARow = 2;

    /// <summary>If the kernel does not report retransmissions, silence counts as loss after this many polls. A node allows a handshake 10 s.</summary>
    private const int UnobservedLooks = 5;

    /// <summary>
    /// Returns true if large packets are being lost, and the caller must then abort <paramref name="handshake"/>.
    /// Returns false when the handshake ends, or at once outside Linux.
    /// </summary>
    public static async Task<bool> LosesLargePacketsAsync(Task handshake, Socket socket, HandshakeTrace trace, TimeProvider time)
    {
        if (!SegmentSize.IsSupported)
            return false;
        for (var (looks, signs) = (1, 0); signs < SignsInARow; looks++)
        {
            var ofLine = RoundTrips * TcpState.ReadRoundTrip(socket);
            await handshake.WaitAsync(ofLine > Interval ? ofLine : Interval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (handshake.IsCompleted)
                return false;
            var losesOurs = trace.IsLarge && (TcpState.IsRetransmitting(socket) ?? looks >= UnobservedLooks);
            var losesTheirs = trace.IsUnderWay && TcpState.HasGap(socket);
            signs = losesOurs || losesTheirs ? signs + 1 : 0;
        }

        return true;
    }
}

using System.Net.Sockets;
using Pico.Agent.Net;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Dialing;

/// <summary>
/// Notices that a TLS handshake hangs because the path drops large packets, which a post-quantum key or a chain of certificates fills.
/// A busy node is silent too, but its kernel acknowledges all, and what it sends has no gaps. So the watch asks the kernel, and not only the clock.
/// </summary>
internal static class HandshakeWatch
{
    /// <summary>The least time between two looks. Most handshakes are over before the first.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>So many round trips lie between two looks, too. A packet that is lost by chance has been repeated by then.</summary>
    private const int RoundTrips = 4;

    private const int SignsInARow = 2;

    /// <summary>Where the kernel does not tell, silence counts as a sign after so many looks. A node gives a handshake 10 s.</summary>
    private const int UnobservedLooks = 5;

    /// <summary>
    /// Waits until <paramref name="handshake"/> has ended in any way, and gives false; or gives true, and the caller has to end it. Only on Linux.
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

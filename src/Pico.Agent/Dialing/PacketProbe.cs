using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>
/// Tests that a new tunnel carries full-size packets in both directions, by sending DEREGISTER for many unused IDs.
/// The node confirms each with a frame of the same size, and does nothing else.
/// </summary>
internal static class PacketProbe
{
    private const int FrameSize = 8;
    private const int BriefProbe = 4 * 1024;

    /// <summary>
    /// Starts <paramref name="tunnel"/>, and probes it unless segments are already small.
    /// If the probe stalls, closes the tunnel, switches later connections to small segments, and returns false.
    /// </summary>
    public static async Task<bool> TryStartAsync(TunnelConnection tunnel, SegmentSize segments, TimeProvider time, CancellationToken cancellationToken)
    {
        var isNeeded = SegmentSize.IsSupported && !segments.IsSmall(isBesideAnother: false);
        var probe = StartAsync(tunnel, isNeeded ? BriefProbe : 0, CancellationToken.None);
        await probe.WaitAsync(2 * TunnelOptions.DialAfter, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (probe.IsCompleted || cancellationToken.IsCancellationRequested)
            return true; // if the tunnel has ended, opening its first stream reports why

        tunnel.BeginClose(TunnelError.None, "large packets are being dropped");
        segments.Reduce();
        return false;
    }

    /// <summary>Starts <paramref name="tunnel"/>, which has no registrations. Completes when <paramref name="bytes"/> have passed each way.</summary>
    public static Task StartAsync(TunnelConnection tunnel, int bytes, CancellationToken cancellationToken)
    {
        // Queue the frames before starting the tunnel, so that they leave in one batch and fill packets.
        var confirmed = new Task[bytes / FrameSize];
        for (var i = 0; i < confirmed.Length; i++)
            confirmed[i] = tunnel.DeregisterAsync(uint.MaxValue - (uint)i, cancellationToken);
        tunnel.Start();
        return Task.WhenAll(confirmed);
    }
}

using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>
/// Tests that a new tunnel carries full packets in both directions. It withdraws many registrations that never were:
/// a node of any version confirms each with a frame of the same size, and does nothing else.
/// </summary>
internal static class PacketProbe
{
    private const int FrameSize = 8;
    private const int BriefProbe = 4 * 1024;

    /// <summary>
    /// Starts <paramref name="tunnel"/>, with a brief probe unless the segments are small already. False if that has stalled:
    /// the tunnel is then closed, and the next connections use small segments.
    /// </summary>
    public static async Task<bool> TryStartAsync(TunnelConnection tunnel, SegmentSize segments, TimeProvider time, CancellationToken cancellationToken)
    {
        var isNeeded = SegmentSize.IsSupported && !segments.IsSmall(isBesideAnother: false);
        var probe = StartAsync(tunnel, isNeeded ? BriefProbe : 0, CancellationToken.None);
        await probe.WaitAsync(2 * TunnelOptions.DialAfter, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (probe.IsCompleted || cancellationToken.IsCancellationRequested)
            return true; // if it has ended, the first open says why

        _ = tunnel.CloseAsync(TunnelError.None, "large packets do not pass").AsTask();
        segments.Reduce();
        return false;
    }

    /// <summary>Starts <paramref name="tunnel"/>, which has no registrations. Completes when <paramref name="bytes"/> have passed each way.</summary>
    public static Task StartAsync(TunnelConnection tunnel, int bytes, CancellationToken cancellationToken)
    {
        // Before the start, so that the frames leave in one batch and fill packets.
        var confirmed = new Task[bytes / FrameSize];
        for (var i = 0; i < confirmed.Length; i++)
            confirmed[i] = tunnel.DeregisterAsync(uint.MaxValue - (uint)i, cancellationToken);
        tunnel.Start();
        return Task.WhenAll(confirmed);
    }
}

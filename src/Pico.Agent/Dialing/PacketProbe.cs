using Pico.Tunnel;

namespace Pico.Agent.Dialing;

/// <summary>
/// Tests that a new tunnel carries full packets in both directions. It withdraws many registrations that never were:
/// a node of any version confirms each with a frame of the same size, and does nothing else.
/// </summary>
internal static class PacketProbe
{
    private const int FrameSize = 8;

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

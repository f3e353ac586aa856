using Pico.Tunnel.NetworkPaths;

namespace Pico.Server.Admin.Status;

/// <summary>One direction of a tunnel's TCP connection, as its sender's kernel sees it.</summary>
/// <param name="BytesPerSecond">The throughput when the connection was last busy; 0 until the tunnel has carried enough to measure it.</param>
/// <param name="Retransmissions">How many packets were sent again.</param>
/// <param name="CongestionControl">The algorithm in use, such as <c>bbr</c>.</param>
public sealed record LineStatus(long BytesPerSecond, long Retransmissions, string CongestionControl)
{
    /// <summary>Null if the figures are not known.</summary>
    internal static LineStatus? Of(NetworkPathFigures? figures) =>
        figures is { } known ? new LineStatus(known.BytesPerSecond, known.Retransmissions, known.CongestionControl) : null;
}

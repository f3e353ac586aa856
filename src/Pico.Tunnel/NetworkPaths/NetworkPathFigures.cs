namespace Pico.Tunnel.NetworkPaths;

/// <summary>What the sender's kernel knows of one direction of a tunnel's present connection.</summary>
/// <param name="BytesPerSecond">What the path carried when the kernel last measured it; 0 if that is not known.</param>
/// <param name="Retransmissions">How many segments the connection has sent again.</param>
/// <param name="CongestionControl">The algorithm, such as <c>bbr</c>.</param>
public sealed record NetworkPathFigures(long BytesPerSecond, long Retransmissions, string CongestionControl)
{
    // From a handshake and pings alone, the kernel estimates any rate, such as gigabytes per second.
    private const long LeastPayload = 256 * 1024;

    /// <summary>Drops the rate if <paramref name="payload"/>, the bytes sent in this direction, is too little to measure one.</summary>
    internal NetworkPathFigures After(long payload) => payload < LeastPayload ? this with { BytesPerSecond = 0 } : this;
}

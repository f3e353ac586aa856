namespace Pico.Tunnel.Lines;

/// <summary>What the kernel says of a connection's sending at one moment.</summary>
/// <param name="BytesPerSecond">The rate that it last measured.</param>
/// <param name="Segments">How many segments with data it has sent. The number wraps around.</param>
/// <param name="Retransmissions">How many of those it has sent again.</param>
/// <param name="RoundTrip">The smoothed round trip in microseconds, queues included.</param>
/// <param name="PathRoundTrip">The shortest of the last minutes.</param>
/// <param name="Jitter">By how much single round trips differ from the smoothed one, on average.</param>
internal readonly record struct TcpSample(long BytesPerSecond, uint Segments, uint Retransmissions, uint RoundTrip, uint PathRoundTrip, uint Jitter)
{
    /// <summary>A line without a queue also delays a full segment, or its acknowledgement, by about so many microseconds.</summary>
    private const long Slack = 5000;

    /// <summary>True if segments wait in a queue on their way: even the faster ones take longer than the path needs.</summary>
    public bool HasQueue => RoundTrip - (2L * Jitter) > PathRoundTrip + Slack + (PathRoundTrip / 32);
}

namespace Pico.Tunnel.NetworkPaths;

/// <summary>A snapshot of the kernel's send statistics for a connection.</summary>
/// <param name="BytesPerSecond">The rate that it last measured.</param>
/// <param name="Segments">How many segments with data it has sent. The number wraps around.</param>
/// <param name="Retransmissions">How many of those it has sent again.</param>
/// <param name="RoundTrip">The smoothed round trip in microseconds, queues included.</param>
/// <param name="PathRoundTrip">The minimum round trip of the last minutes.</param>
/// <param name="Jitter">By how much single round trips differ from the smoothed one, on average.</param>
internal readonly record struct TcpSample(long BytesPerSecond, uint Segments, uint Retransmissions, uint RoundTrip, uint PathRoundTrip, uint Jitter)
{
    /// <summary>About how many microseconds a full segment or its acknowledgement is delayed even without a queue.</summary>
    private const long Slack = 5000;

    /// <summary>True if there is queueing delay, meaning that even the faster round trips exceed the path's minimum.</summary>
    public bool HasQueue => RoundTrip - (2L * Jitter) > PathRoundTrip + Slack + (PathRoundTrip / 32);
}

namespace Pico.Tunnel.NetworkPaths;

/// <summary>
/// Caps CUBIC's sending rate after a switch from BBR. The caller supplies the time.
/// Linux keeps pacing a socket that has used BBR, and a full queue drops paced segments less often than bursts.
/// This socket would therefore take about 60% of a line shared with one ordinary connection. To compensate, the rate is held down briefly after each overflow.
/// </summary>
/// <param name="second">Timestamp ticks per second.</param>
/// <param name="since">When CUBIC took over.</param>
internal struct CubicHold(long second, long since)
{
    /// <summary>CUBIC's own multiplicative decrease factor.</summary>
    private const double Cut = 0.7;

    private const int MaxSeconds = 3;

    private long _overflowAt = since;
    private long _until;

    /// <summary>In bytes per second, or <see cref="BbrBrake.Off"/>.</summary>
    public uint Limit { get; private set; } = BbrBrake.Off;

    /// <summary>Ends a sampling interval. <paramref name="rate"/> is the best that the line has delivered lately, in bytes per second.</summary>
    public void Record(long rate, bool hasOverflowed, long now)
    {
        if (Limit != BbrBrake.Off && now < _until)
            return;
        Limit = hasOverflowed ? BbrBrake.Bounded(Cut * rate) : BbrBrake.Off;
        // The rate cap lasts half the time between two queue overflows, so it scales with rate and round trip.
        if (hasOverflowed)
            (_until, _overflowAt) = (now + Math.Min((now - _overflowAt) / 2, MaxSeconds * second), now);
    }
}

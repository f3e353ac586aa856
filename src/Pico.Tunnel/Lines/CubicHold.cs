namespace Pico.Tunnel.Lines;

/// <summary>
/// The fastest that CUBIC may send after BBR. Pure: told the time.
/// Linux goes on pacing a socket that has used BBR. A full queue drops paced segments more seldom than the bursts of ordinary TCP, so this CUBIC
/// would take about three fifths of a line that it shares with one other. To make up for that, it waits after each overflow before it grows again.
/// </summary>
/// <param name="second">Ticks in a second of the timestamps.</param>
/// <param name="since">When CUBIC took over.</param>
internal struct CubicHold(long second, long since)
{
    /// <summary>What CUBIC itself keeps after a loss.</summary>
    private const double Cut = 0.7;

    private const int MaxSeconds = 3;

    private long _overflowAt = since;
    private long _until;

    /// <summary>In bytes per second, or <see cref="BbrBrake.Off"/>.</summary>
    public uint Limit { get; private set; } = BbrBrake.Off;

    /// <summary>Records a step. <paramref name="rate"/> is the best that the line has delivered lately, in bytes per second.</summary>
    public void Record(long rate, bool hasOverflowed, long now)
    {
        if (Limit != BbrBrake.Off && now < _until)
            return;
        Limit = hasOverflowed ? BbrBrake.Bounded(Cut * rate) : BbrBrake.Off;
        // Half of the time between two overflows, so that it fits every rate and round trip.
        if (hasOverflowed)
            (_until, _overflowAt) = (now + Math.Min((now - _overflowAt) / 2, MaxSeconds * second), now);
    }
}

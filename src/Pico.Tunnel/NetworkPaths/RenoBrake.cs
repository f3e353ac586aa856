namespace Pico.Tunnel.NetworkPaths;

/// <summary>
/// Caps BBR's sending rate on a shared line, if the kernel permits no other algorithm. <see cref="BbrChoice"/> calls it once per sampling interval.
/// As in Reno, a loss halves the limit, and each round trip adds a segment. So the tunnel takes an ordinary connection's share.
/// <see cref="BbrBrake"/> cannot do this job, because it would slow down for as long as other traffic keeps the queue full.
/// </summary>
/// <param name="limit">The initial bytes per second.</param>
internal struct RenoBrake(uint limit)
{
    private const double SegmentBytes = 1448;

    private bool _hasCut; // the previous step halved the limit

    /// <summary>In bytes per second.</summary>
    public uint Limit { get; private set; } = limit;

    /// <summary>Updates the limit after a step (a sampling interval).</summary>
    /// <param name="rate">The best that the line has delivered lately, in bytes per second.</param>
    /// <param name="hasLoss">True if segments were sent again.</param>
    /// <param name="step">How long the step took, in seconds.</param>
    /// <param name="roundTrip">In seconds.</param>
    public void Record(long rate, bool hasLoss, double step, double roundTrip)
    {
        // Retransmissions just after a halving stem from earlier losses, so they do not count.
        _hasCut = hasLoss && !_hasCut;
        var grown = Limit + (SegmentBytes / roundTrip * (step / roundTrip));
        Limit = BbrBrake.Bounded(_hasCut ? Math.Min(Limit, rate) / 2.0 : Math.Min(grown, 2.0 * rate));
    }
}

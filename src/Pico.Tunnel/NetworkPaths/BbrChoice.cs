namespace Pico.Tunnel.NetworkPaths;

/// <summary>
/// Chooses between BBR and CUBIC, and limits the sending rate. The caller supplies the time and TCP samples while the line is saturated.
/// BBR copes with random loss. Under congestion loss, BBR crowds out other traffic, whereas CUBIC shares fairly.
/// <code>
///         (1) a queue outlasts the brake, or (2) more is lost than chance explains
///   BBR  ────────────────────────────────────────────────────────────────────────▶  CUBIC
///        ◀────────────────────────────────────────────────────────────────────────
///         (3) repeated loss without a queue, or (4) no saturation for a minute
/// </code>
/// If only tunnels use the line, <see cref="BbrBrake"/> drains the queue, and they keep BBR.
/// A path with a tiny bandwidth-delay product switches to CUBIC at its first queue overflow.
/// BBR gains nothing there, and single segments take so long that the queue never appears to drain.
/// </summary>
/// <param name="second">Timestamp ticks per second.</param>
internal sealed class BbrChoice(long second)
{
    /// <summary>
    /// The shortest step (sampling interval) in microseconds. A step otherwise lasts one round trip, so that it shows the previous step's effect.
    /// </summary>
    private const uint MinStep = 100_000;

    /// <summary>How many seconds a conclusion about the line stays valid without new evidence.</summary>
    private const int Memory = 60;

    /// <summary>A path is thin if its bandwidth-delay product is below this many bytes. CUBIC fills such a path even at 1% loss.</summary>
    private const int Thin = 16 * 1024;

    private const double MuchLoss = 0.025;
    private const int StepsOfLossAverage = 16;
    private const int RandomLossesInARow = 6;

    private BbrBrake _brake = new();
    private CubicHold _hold;
    private RenoBrake? _instead; // replaces CUBIC if the kernel refuses to switch
    private TcpSample _last;
    private long? _lastAt;
    private long _rateBefore;    // of the sample before the last
    private double _loss;        // the average loss ratio under BBR
    private double _randomLoss;  // CUBIC's loss ratio without a queue
    private long _leftAt;
    private long? _rateAtLoss;   // BBR's last rate, if heavy loss caused the switch to CUBIC
    private int _randomLosses;   // consecutive lossy samples that congestion does not explain
    private TcpSample _firstRandomLoss;

    /// <summary>True while the socket should use CUBIC or Reno instead of BBR.</summary>
    public bool HasLeft { get; private set; }

    /// <summary>The fastest that the socket may send, in bytes per second, or <see cref="BbrBrake.Off"/>.</summary>
    public uint Limit => HasLeft ? _instead?.Limit ?? _hold.Limit : _brake.Limit;

    /// <summary>True if it is time for <see cref="Record"/>.</summary>
    public bool IsDue(long now) => _lastAt is not { } at || now - at >= second * (Math.Max(MinStep, _last.RoundTrip) / 1e6);

    /// <summary>Ends a sampling interval. <see cref="HasLeft"/> and <see cref="Limit"/> may change.</summary>
    public void Record(TcpSample sample, long now)
    {
        var rate = Math.Max(sample.BytesPerSecond, Math.Max(_last.BytesPerSecond, _rateBefore));
        var hasRested = _lastAt is not { } at || now - at > Memory * second;
        if (hasRested)
            (HasLeft, _brake, _loss, _randomLoss) = (false, new(), 0, 0); // 4
        else if (HasLeft)
            WatchCubic(sample, rate, now);
        else
            WatchBbr(sample, rate, now);
        (_rateBefore, _last, _lastAt) = (hasRested ? 0 : _last.BytesPerSecond, sample, now);
    }

    /// <summary>
    /// Records that the kernel refused to switch from BBR after <see cref="HasLeft"/> became true. The rate limit alone must then ensure fairness.
    /// </summary>
    public void RecordRefusal() => _instead = new RenoBrake(Math.Min(_brake.Limit, BbrBrake.Bounded(_last.BytesPerSecond)));

    private static double LossBetween(TcpSample earlier, TcpSample later) =>
        (double)unchecked(later.Retransmissions - earlier.Retransmissions) / Math.Max(1, unchecked(later.Segments - earlier.Segments));

    private static bool IsThin(TcpSample sample, long rate) => rate * (sample.PathRoundTrip / 1e6) < Thin;

    private void WatchBbr(TcpSample sample, long rate, long now)
    {
        var loss = LossBetween(_last, sample);
        _brake.Record(rate, sample.HasQueue, loss > 0);

        // The sample is capped, so that one burst of loss, as after BBR's startup, cannot cause a switch.
        var tolerated = MuchLoss + (1.5 * _randomLoss);
        _loss += (Math.Min(loss, 3 * tolerated) - _loss) / StepsOfLossAverage;
        if (_brake.IsInVain || (loss > 0 && sample.HasQueue && IsThin(sample, rate)))
            Leave(now, rateAtLoss: null); // 1
        else if (_loss > tolerated)
            Leave(now, rate); // 2
    }

    private void Leave(long now, long? rateAtLoss) =>
        (HasLeft, _hold, _instead, _leftAt, _rateAtLoss, _randomLosses) = (true, new(second, now), null, now, rateAtLoss, 0);

    private void WatchCubic(TcpSample sample, long rate, long now)
    {
        var hasLoss = sample.Retransmissions != _last.Retransmissions;
        var hasOverflowed = hasLoss && (sample.HasQueue || _last.HasQueue);
        _hold.Record(rate, hasOverflowed && !IsThin(sample, rate), now);
        if (_instead is { } brake)
        {
            brake.Record(rate, hasLoss, (double)(now - _lastAt!.Value) / second, Math.Max(1, sample.RoundTrip) / 1e6);
            _instead = brake;
        }

        if (!hasLoss)
            return;

        // A provider's rate limiter may drop packets without queueing. Unlike with random loss, CUBIC then keeps most of BBR's rate.
        var keepsUp = 2 * rate > _rateAtLoss;
        var isExplained = hasOverflowed || (keepsUp && now - _leftAt < Memory * second);
        _randomLosses = isExplained ? 0 : _randomLosses + 1;
        if (_randomLosses == 1)
            _firstRandomLoss = sample;
        if (_randomLosses < RandomLossesInARow)
            return;

        // Other traffic may have started meanwhile, so BBR restarts with a rate limit.
        (HasLeft, _brake) = (false, BbrBrake.From(2.0 * rate)); // 3
        _loss = _randomLoss = keepsUp ? 0 : LossBetween(_firstRandomLoss, sample);
    }
}

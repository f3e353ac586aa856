namespace Pico.Tunnel.Lines;

/// <summary>
/// Whether BBR suits a line, and how fast the socket may send. Pure: told the time, and what the kernel says while the line is full.
/// BBR is there for loss that nobody causes. Where a line loses segments because it is full, BBR pushes other traffic aside, and CUBIC shares with it.
/// <code>
///         (1) a queue outlasts the brake, or (2) more is lost than chance explains
///   BBR  ────────────────────────────────────────────────────────────────────────▶  CUBIC
///        ◀────────────────────────────────────────────────────────────────────────
///         (3) loss after loss comes without a queue, or (4) the line has rested
/// </code>
/// A tunnel that is alone empties the queue by its <see cref="BbrBrake"/>, and so keeps BBR. The same holds for several tunnels on one line.
/// A thin path is left at its first overflow: BBR has nothing to gain there, and single segments take so long that the brake would never see the queue go.
/// </summary>
/// <param name="second">Ticks in a second of the timestamps.</param>
internal sealed class BbrChoice(long second)
{
    /// <summary>A step takes a round trip, so that it shows what the one before has done, but at least so many microseconds.</summary>
    private const uint MinStep = 100_000;

    /// <summary>For so many seconds, what was learnt of a line is taken as true without new signs.</summary>
    private const int Memory = 60;

    /// <summary>A path that holds fewer bytes is thin. CUBIC keeps as many in flight even if one segment in a hundred is lost.</summary>
    private const int Thin = 16 * 1024;

    private const double MuchLoss = 0.025;
    private const int StepsOfLossAverage = 16;
    private const int RandomLossesInARow = 6;

    private BbrBrake _brake = new();
    private CubicHold _hold;
    private RenoBrake? _instead; // of CUBIC, while the kernel refuses that
    private TcpSample _last;
    private long? _lastAt;
    private long _rateBefore;    // of the sample before the last
    private double _loss;        // the average share under BBR
    private double _randomLoss;  // the share that CUBIC lost without a queue
    private long _leftAt;
    private long? _rateAtLoss;   // what BBR delivered when it was left by (2)
    private int _randomLosses;   // steps in a row
    private TcpSample _firstRandomLoss;

    /// <summary>True while another algorithm is to be used.</summary>
    public bool HasLeft { get; private set; }

    /// <summary>The fastest that the socket may send, in bytes per second, or <see cref="BbrBrake.Off"/>.</summary>
    public uint Limit => HasLeft ? _instead?.Limit ?? _hold.Limit : _brake.Limit;

    /// <summary>True if it is time for <see cref="Record"/>.</summary>
    public bool IsDue(long now) => _lastAt is not { } at || now - at >= second * (Math.Max(MinStep, _last.RoundTrip) / 1e6);

    /// <summary>Ends a step. <see cref="HasLeft"/> and <see cref="Limit"/> may change.</summary>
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

    /// <summary>Says that <see cref="HasLeft"/> has just turned true, but the kernel keeps BBR. The limit alone must then share the line.</summary>
    public void RecordRefusal() => _instead = new RenoBrake(Math.Min(_brake.Limit, BbrBrake.Bounded(_last.BytesPerSecond)));

    private static double LossBetween(TcpSample earlier, TcpSample later) =>
        (double)unchecked(later.Retransmissions - earlier.Retransmissions) / Math.Max(1, unchecked(later.Segments - earlier.Segments));

    private static bool IsThin(TcpSample sample, long rate) => rate * (sample.PathRoundTrip / 1e6) < Thin;

    private void WatchBbr(TcpSample sample, long rate, long now)
    {
        var loss = LossBetween(_last, sample);
        _brake.Record(rate, sample.HasQueue, loss > 0);

        // One burst, as at the end of BBR's start, must not be enough.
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

        // A provider that limits the rate may drop without any queue. Unlike random loss, that leaves CUBIC most of what BBR had.
        var keepsUp = 2 * rate > _rateAtLoss;
        var isExplained = hasOverflowed || (keepsUp && now - _leftAt < Memory * second);
        _randomLosses = isExplained ? 0 : _randomLosses + 1;
        if (_randomLosses == 1)
            _firstRandomLoss = sample;
        if (_randomLosses < RandomLossesInARow)
            return;

        // Others may have come since BBR was left, so it does not begin with a burst.
        (HasLeft, _brake) = (false, BbrBrake.From(2.0 * rate)); // 3
        _loss = _randomLoss = keepsUp ? 0 : LossBetween(_firstRandomLoss, sample);
    }
}

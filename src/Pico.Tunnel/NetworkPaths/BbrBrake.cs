namespace Pico.Tunnel.NetworkPaths;

/// <summary>
/// Caps BBR's sending rate, because BBR does not back off when a router's queue overflows. <see cref="BbrChoice"/> calls it once per step (sampling interval).
/// After loss with queueing delay, the brake (1) lowers the limit each step until the queue drains,
/// (2) returns to just below the rate that built the queue, and (3) raises the limit ever faster.
/// (4) A queue that persists comes from other traffic, so the limit stays low until another algorithm can take over without a burst.
/// (5) If the queue returns at ever lower rates, other traffic is also the cause, and the brake gives up before it starves the tunnel.
/// </summary>
internal struct BbrBrake()
{
    /// <summary>The value of <see cref="Limit"/> that limits nothing.</summary>
    public const uint Off = uint.MaxValue;

    /// <summary>The lowest limit in bytes per second, so that control frames always get through in time.</summary>
    private const uint MinLimit = 16 * 1024;

    /// <summary>
    /// How many sampling intervals a router's queue gets to drain. Each lasts at least the queueing delay, so four suffice, and four are a margin.
    /// </summary>
    private const int StepsToDrain = 8;

    /// <summary>
    /// BBR sizes its window by its best rate over this many round trips. Throttling this long keeps the next algorithm from inheriting a burst.
    /// </summary>
    private const int StepsToForget = 10;

    private const double Cut = 0.85;
    private const double Resume = 0.92;
    private const double Acceleration = 0.01;
    private const double MaxGrowth = 0.25;

    private const int GreatestFall = 3;

    private uint _rateAtQueue;
    private uint _bestRateAtQueue;
    private int _stepsWithQueue;
    private int _stepsWithoutQueue;

    /// <summary>In bytes per second.</summary>
    public uint Limit { get; private set; } = Off;

    /// <summary>True if limiting the rate is futile, because other traffic fills the router's queue.</summary>
    public readonly bool IsInVain => _stepsWithQueue >= StepsToDrain + StepsToForget || _rateAtQueue < _bestRateAtQueue / GreatestFall; // 4, 5

    /// <summary>Creates a brake whose limit rises from <paramref name="limit"/>.</summary>
    public static BbrBrake From(double limit) => new() { Limit = Bounded(limit) };

    /// <summary>Clamps a rate to the allowed range.</summary>
    public static uint Bounded(double limit) => (uint)Math.Clamp(limit, MinLimit, Off);

    /// <summary>Ends a sampling interval. <paramref name="rate"/> is the best that the line has delivered lately, in bytes per second.</summary>
    public void Record(long rate, bool hasQueue, bool hasLoss)
    {
        var isHolding = Limit < 2.0 * rate || _stepsWithQueue > 0;
        if (_stepsWithQueue >= StepsToDrain)
        {
            _stepsWithQueue++; // 4
        }
        else if (hasQueue && (hasLoss || isHolding))
        {
            if (_stepsWithQueue++ == 0)
                Limit = _rateAtQueue = Bounded(Math.Min(Limit, rate));
            _bestRateAtQueue = Math.Max(isHolding ? _bestRateAtQueue : 0, _rateAtQueue);
            (Limit, _stepsWithoutQueue) = (Bounded(Cut * Limit), 0); // 1
        }
        else if (_stepsWithQueue > 0)
        {
            (Limit, _stepsWithQueue) = (Bounded(Resume * _rateAtQueue), 0); // 2
        }
        else if (Limit != Off)
        {
            Limit = Bounded(Limit * (1 + Math.Min(MaxGrowth, Acceleration * ++_stepsWithoutQueue))); // 3
        }
    }
}

namespace Pico.Tunnel.Lines;

/// <summary>
/// The fastest that BBR may send. Pure: <see cref="BbrChoice"/> tells it of each step.
/// BBR does not slow down when a router's queue overflows, and everybody else does. So once segments are lost behind a queue, the brake (1) lowers
/// the limit in each step until the queue is gone, (2) goes back to a little less than the rate that made the queue, and (3) lets go, faster and faster.
/// If the queue stays, it is not the tunnel's own. Then the brake (4) keeps its low limit, until another algorithm can take over gently.
/// Nor is a queue the tunnel's own that comes back at ever lower rates. The brake (5) gives up then, before it has slowed the tunnel to a crawl.
/// </summary>
internal struct BbrBrake()
{
    /// <summary>The value of <see cref="Limit"/> that limits nothing.</summary>
    public const uint Off = uint.MaxValue;

    /// <summary>Whatever the kernel has measured, the tunnel's own frames must get through in time.</summary>
    private const uint MinLimit = 16 * 1024;

    /// <summary>A step is at least as long as the queue, so four steps hold back as much as the queue holds. The others are a margin.</summary>
    private const int StepsToDrain = 8;

    /// <summary>BBR sizes its window by its best rate of so many round trips. The next algorithm inherits that window, and sends it at once.</summary>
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

    /// <summary>True if other traffic makes the queue, and BBR has forgotten its former rate.</summary>
    public readonly bool IsInVain => _stepsWithQueue >= StepsToDrain + StepsToForget || _rateAtQueue < _bestRateAtQueue / GreatestFall; // 4, 5

    /// <summary>A brake that begins to let go at <paramref name="limit"/>.</summary>
    public static BbrBrake From(double limit) => new() { Limit = Bounded(limit) };

    /// <summary>The nearest value that a socket may get as its limit.</summary>
    public static uint Bounded(double limit) => (uint)Math.Clamp(limit, MinLimit, Off);

    /// <summary>Records a step. <paramref name="rate"/> is the best that the line has delivered lately, in bytes per second.</summary>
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

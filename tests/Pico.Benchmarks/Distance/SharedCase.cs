using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Distance;

/// <summary>The customer's own transfer, with CUBIC, beside four of Pico's in the same direction. Tunnels with CUBIC show what a fair share is.</summary>
/// <param name="Shape">The line that they share.</param>
/// <param name="Transfer">The direction of all five.</param>
/// <param name="IsPicoFirst">Pico's transfers have filled the line when the customer's begins; else it is the other way round.</param>
internal sealed record SharedCase(LineShape Shape, Transfer Transfer, bool IsPicoFirst)
    : DistanceCase($"shared-{Shape.Megabits}-{Shape.QueueMilliseconds}-{Word(Transfer)}", Shape)
{
    private const int Count = 4;
    private const double FairPart = 2.0 / 3;

    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(3);

    // Behind a long queue, CUBIC loses a packet only every few seconds, and a share changes no faster.
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(60);

    public override PicoSetup Reference(PicoSetup setup) => setup with { WithoutBbr = true };

    public override async Task<Figure[]> RunAsync(Route direct, Route pico, CancellationToken cancellationToken)
    {
        var shares = await Task.WhenAll(MeasureAsync(direct, cancellationToken), MeasureAsync(pico, cancellationToken));
        var (fair, found) = (shares[0], shares[1]);
        var least = FairPart * fair.Customer;
        var what = $"the customer's own transfer {(IsPicoFirst ? "joins" : "is joined by")} {Words(Transfer, Count)}, Mbit/s";
        return
        [
            new(what, null, found.Customer, $"≥ {Figure.Text(least)}", found.Customer >= least),
            new("– if the tunnels use CUBIC", null, fair.Customer),
            new($"– the {Words(Transfer, Count)}, Mbit/s", null, found.Pico),
            new("– if the tunnels use CUBIC", null, fair.Pico),
        ];
    }

    private async Task<(double Customer, double Pico)> MeasureAsync(Route route, CancellationToken cancellationToken)
    {
        await using var first = Start(route, throughPico: IsPicoFirst);
        await Task.Delay(HeadStart, route.Time, cancellationToken);
        await using var second = Start(route, throughPico: !IsPicoFirst);
        await Task.Delay(WarmUp, route.Time, cancellationToken);
        var rates = await Task.WhenAll(first.MeasureRateAsync(Duration, cancellationToken), second.MeasureRateAsync(Duration, cancellationToken));
        if (first.Failures + second.Failures is > 0 and var failures)
            throw new IOException($"{failures} transfers broke.");
        return IsPicoFirst ? (rates[1], rates[0]) : (rates[0], rates[1]);
    }

    private Bulk Start(Route route, bool throughPico) => throughPico ? new(route, route.Http(), Transfer, Count) : new(route, route.Direct(), Transfer, 1);
}

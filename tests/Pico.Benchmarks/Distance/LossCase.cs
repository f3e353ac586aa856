namespace Pico.Benchmarks.Distance;

/// <summary>Downloads on a line that loses packets.</summary>
/// <param name="Count">How many run at once.</param>
/// <param name="Goal">The least ratio to the direct rate; null if the figure only informs.</param>
internal sealed record LossCase(int Count, double? Goal) : DistanceCase($"loss-{Count}{(Goal is null ? "-cubic" : "")}", new(50, 50, LossPercent: 1))
{
    /// <summary>The Mbit/s of a BBR that gives way to nobody. The line sets this figure, not the machine.</summary>
    private const double Unbraked = 46;

    /// <summary>Sharing a line fairly may cost no more than a fifth of that.</summary>
    private const double LeastPercent = 80;

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(20);

    // CUBIC gets about 3 Mbit/s for each connection here.
    public override double Traffic => (3 * Count) + (WithoutBbr ? 3 : Shape.Megabits);

    public override async Task<Figure[]> RunAsync(Route direct, Route pico, CancellationToken cancellationToken)
    {
        var rates = await Task.WhenAll(MeasureAsync(direct, cancellationToken), MeasureAsync(pico, cancellationToken));
        var what = $"{Words(Transfer.Download, Count)}{(WithoutBbr ? " without BBR" : "")}, Mbit/s";
        if (Goal is not { } goal)
            return [new(what, rates[0], rates[1])];
        var percent = 100 * rates[1] / Unbraked;
        return
        [
            Figure.AtLeast(what, rates[0], rates[1], goal),
            new($"– of the {Unbraked} Mbit/s of an unbraked BBR, %", null, percent, $"≥ {LeastPercent}", percent >= LeastPercent),
        ];
    }

    private async Task<double> MeasureAsync(Route route, CancellationToken cancellationToken)
    {
        await using var bulk = new Bulk(route, route.Http(), Transfer.Download, Count);
        var rate = await bulk.MeasureRateAsync(Duration, cancellationToken);
        return bulk.Failures == 0 ? rate : throw new IOException($"{bulk.Failures} downloads broke.");
    }
}

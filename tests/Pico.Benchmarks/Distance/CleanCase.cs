using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Distance;

/// <summary>One transfer on a line without loss. It is the tunnel's first, so both routes pay for TCP's slow start.</summary>
internal sealed record CleanCase(LineShape Shape, Transfer Transfer) : DistanceCase($"clean-{Shape.Megabits}-{Word(Transfer)}", Shape)
{
    private long Bytes => Shape.BytesIn(TimeSpan.FromSeconds(10));

    public override async Task<Figure[]> RunAsync(Route direct, Route pico, CancellationToken cancellationToken)
    {
        var rates = await Task.WhenAll(MeasureAsync(direct, cancellationToken), MeasureAsync(pico, cancellationToken));
        return [Figure.AtLeast($"{Word(Transfer)} of {Bytes / 1e6} MB, Mbit/s", rates[0], rates[1], 0.9)];
    }

    private async Task<double> MeasureAsync(Route route, CancellationToken cancellationToken)
    {
        using var client = route.Http();
        return Bytes * 8 / 1e6 / await TimeAsync(route, client, Transfer, Bytes, cancellationToken);
    }
}

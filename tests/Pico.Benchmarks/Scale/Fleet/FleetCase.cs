using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>Something that happens to a fleet.</summary>
/// <param name="Name">As given to <c>--only</c>.</param>
/// <param name="RunAsync">Lets it happen.</param>
/// <param name="IsCompared">It also happens to a baseline's fleet.</param>
internal sealed record FleetCase(string Name, Func<StandingFleet, CancellationToken, Task<IReadOnlyList<ScaleFigure>>> RunAsync, bool IsCompared = false)
{
    /// <summary>Runs the cases on one fleet, and then on one of the baseline. Beside each other, the two would overload a small machine.</summary>
    public static async Task<IReadOnlyList<ScaleFigure>> RunAllAsync(
        ScaleContext context, FleetSizes sizes, IReadOnlyList<FleetCase> cases, CancellationToken cancellationToken)
    {
        var own = await RunOnAsync(context, cases);
        FleetCase[] compared = [.. cases.Where(one => one.IsCompared)];
        if (context.Baseline is null || compared.Length == 0)
            return own;
        var baseline = await RunOnAsync(context with { Pico = context.Baseline, Say = text => context.Say($"baseline: {text}") }, compared);
        return own.ConvertAll(figure => figure.Against(baseline));

        async Task<List<ScaleFigure>> RunOnAsync(ScaleContext build, IReadOnlyList<FleetCase> chosen)
        {
            await using var fleet = new StandingFleet(build, sizes);
            await fleet.StartAsync(cancellationToken);
            List<ScaleFigure> figures = [];
            foreach (var one in chosen)
            {
                foreach (var figure in await one.RunAsync(fleet, cancellationToken))
                {
                    build.Say($"{figure.What}: {figure.Value} {figure.Goal}");
                    figures.Add(figure);
                }
            }

            return figures;
        }
    }

    /// <summary>What stands below a table of such figures.</summary>
    public static string Note(ScaleContext context) => context.Baseline is null ? "" : "The baseline's figures stand in parentheses.";
}

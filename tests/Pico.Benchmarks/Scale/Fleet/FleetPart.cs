using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>One standing fleet, and what happens to it.</summary>
internal static class FleetPart
{
    /// <summary>The part's name, which chooses all of its cases.</summary>
    public const string Name = "fleet";

    // In this order: after the wake the sessions are full, and after the crash they are gone.
    private static readonly (string Name, Func<StandingFleet, CancellationToken, Task<IReadOnlyList<ScaleFigure>>> RunAsync)[] Cases =
    [
        ("fleet-transfer", TransferCase.RunAsync),
        ("fleet-balancer", OutageCases.RunBalancerAsync),
        ("fleet-wake", WakeCase.RunAsync),
        ("fleet-crash", OutageCases.RunCrashAsync),
    ];

    /// <summary>The names by which <c>--only</c> chooses single cases.</summary>
    public static IEnumerable<string> CaseNames => Cases.Select(one => one.Name);

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        await using var fleet = new StandingFleet(context);
        await fleet.StartAsync(cancellationToken);
        List<ScaleFigure> figures = [];
        foreach (var (_, runAsync) in Cases.Where(one => context.Chosen.Contains(Name) || context.Chosen.Contains(one.Name)))
        {
            foreach (var figure in await runAsync(fleet, cancellationToken))
            {
                context.Say($"{figure.What}: {figure.Value} {figure.Goal}");
                figures.Add(figure);
            }
        }

        var sizes = fleet.Sizes;
        var rows = figures.Select(figure => $"| {figure.What} | {figure.Value} | {figure.Goal} |");
        return new($"{sizes.Agents:N0} agents with {sizes.SessionsEach} idle sessions each, and one with {sizes.Pool:N0}, at three nodes behind HAProxy.", figures)
        {
            Summary = string.Join('\n', ["| what | measured | goal |", "| --- | --- | --- |", .. rows]),
        };
    }
}

using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>One standing fleet, and what happens to it.</summary>
internal static class FleetPart
{
    /// <summary>The part's name, which chooses all of its cases.</summary>
    public const string Name = "fleet";

    // In this order: after the wake the sessions are full, and after the crash they are gone.
    private static readonly FleetCase[] Cases =
    [
        new("fleet-transfer", TransferCase.RunAsync),
        new("fleet-balancer", (fleet, token) => OutageCases.RunBalancerAsync(fleet, isHeld: false, token), IsCompared: true),
        new("fleet-slow", (fleet, token) => OutageCases.RunBalancerAsync(fleet, isHeld: true, token)),
        new("fleet-wake", WakeCase.RunAsync),
        new("fleet-crash", OutageCases.RunCrashAsync, IsCompared: true),
    ];

    /// <summary>The names by which <c>--only</c> chooses single cases.</summary>
    public static IEnumerable<string> CaseNames => Cases.Select(one => one.Name);

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        var sizes = context.Sizes.Fleet;
        FleetCase[] chosen = [.. Cases.Where(one => context.Chosen.Contains(Name) || context.Chosen.Contains(one.Name))];
        // The small fleet runs beside other tests, and must be free to use whichever core they leave.
        await using var cores = sizes.IsWhole ? await CoreSplit.CreateAsync() : null;
        var limited = context with { Cores = cores, NodeEnvironment = ContainerMemory.LimitTo(ContainerMemory.OfServer) };
        var figures = await FleetCase.RunAllAsync(limited, sizes, chosen, cancellationToken);
        var ran = $"{sizes.Agents:N0} agents with {sizes.SessionsEach} idle sessions each, and one with {sizes.Pool:N0}, at three nodes behind HAProxy.";
        return new(ran, figures) { Summary = string.Join('\n', Summarize(figures).Append(FleetCase.Note(context))) };
    }

    /// <summary>The manual's tables: one with a column for each outage of the balancer, and one for the rest. They show every goal that was missed.</summary>
    private static IEnumerable<string> Summarize(IEnumerable<ScaleFigure> figures)
    {
        var byIsOutage = figures.Where(figure => figure.IsPublished || figure.IsMissed)
            .ToLookup(figure => figure.What.StartsWith(OutageCases.BalancerAway, StringComparison.Ordinal));
        var cells = (from figure in byIsOutage[true]
                     let name = Split(figure.What[OutageCases.BalancerAway.Length..])
                     select (Column: name[0], Row: name[1], figure.Value)).ToList();
        if (cells.Count > 0)
        {
            var rows = cells.GroupBy(cell => cell.Row, cell => cell.Value).Select(row => row.Prepend(row.Key).ToArray());
            yield return MarkdownTable.Of([OutageCases.BalancerAway, .. cells.Select(cell => cell.Column).Distinct()], rows);
        }

        string[][] others = [.. byIsOutage[false].Select(figure => (string[])[.. Split(figure.What), figure.Value])];
        if (others.Length > 0)
            yield return MarkdownTable.Of(["event", "measurement", "result"], others);
    }

    /// <summary>Splits a figure's name into the event and the measurement.</summary>
    private static string[] Split(string what) => what.Split(':', 2, StringSplitOptions.TrimEntries);
}

using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Fleet;
using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.BusyDay;

/// <summary>Whether a full server still serves ordinary traffic. Each case has a server of its own.</summary>
internal static class BusyDayPart
{
    /// <summary>The part's name, which chooses all of its cases. In a quick run, it chooses those of the small server.</summary>
    public const string Name = "busy-day";

    private const double MaxUploadSlowdown = 1.3;

    /// <summary>A full server keeps some room for open connections, and for endpoints that hold little.</summary>
    private const double MinFullness = 0.75;

    private static readonly DaySize[] Sizes = [DaySize.Chart, DaySize.Small];

    /// <summary>The services that hang in each case.</summary>
    private static readonly HungService[][] Outages =
    [
        [new("reports", IsGrpc: false)],
        [new("search", IsGrpc: true), new("prices", IsGrpc: true)],
        [new("reports", IsGrpc: false), new("exports", IsGrpc: false), new("search", IsGrpc: true), new("prices", IsGrpc: true), new("stock", IsGrpc: true)],
    ];

    /// <summary>The names by which <c>--only</c> chooses a memory limit, or a limit and a number of hung services.</summary>
    public static IEnumerable<string> CaseNames => Sizes.SelectMany(size => Outages.Select(hung => CaseName(size, hung)).Prepend(size.Name));

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        List<ScaleFigure> figures = [];
        List<string[]> rows = [];
        foreach (var size in Sizes.Where(size => Outages.Any(hung => IsChosen(context, size, hung))))
        {
            var own = await MeasureAsync(context, size, cancellationToken);
            var baseline = context.Baseline is { } programs
                ? await MeasureAsync(context with { Pico = programs, Say = text => context.Say($"baseline: {text}") }, size, cancellationToken)
                : null;
            figures.AddRange(own.Figures.Select(figure => figure.Against(baseline?.Figures ?? [])));
            rows.AddRange(own.Rows);
        }

        return new($"One server, beside {SilentStrangers.Count:N0} silent strangers. Times are the median and p99. {FleetCase.Note(context)}", figures)
        {
            Summary = MarkdownTable.Of(["memory limit", "traffic", "calls", "failed", "sent again", "median, p99", "median, p99 alone"], rows),
        };
    }

    private static string CaseName(DaySize size, HungService[] hung) => $"{size.Name}-{hung.Length}";

    private static bool IsChosen(ScaleContext context, DaySize size, HungService[] hung)
    {
        var isDefault = context.Sizes.IsFull || size == DaySize.Small;
        var isNamed = context.Chosen.Contains(size.Name) || context.Chosen.Contains(CaseName(size, hung));
        return isNamed || (isDefault && context.Chosen.Contains(Name));
    }

    private static async Task<Measured> MeasureAsync(ScaleContext context, DaySize size, CancellationToken cancellationToken)
    {
        context.Say($"{size}, each alone");
        var alone = await Day.RunAloneAsync(context, size, cancellationToken);
        List<ScaleFigure> figures = [.. DescribeTraffic($"{size}, alone", alone)];
        var sums = Bystander.All.ToDictionary(bystander => bystander, _ => new Calls(context.Time));
        foreach (var hung in Outages.Where(hung => IsChosen(context, size, hung)))
        {
            var what = $"{size}, {hung.Length} hung";
            context.Say(what);
            var day = await Day.RunBusyAsync(context, size, hung, cancellationToken);
            figures.AddRange(DescribeTraffic(what, day));
            figures.Add(CompareUpload(what, day, alone, isJudged: context.Sizes.IsFull && size == DaySize.Chart));
            figures.AddRange(DescribeControls(what, day));
            foreach (var (bystander, calls) in day.Traffic)
                sums[bystander].Add(calls);
        }

        return new(figures, [.. Bystander.All.Select(bystander => RowOf(bystander, sums[bystander]))]);

        string[] RowOf(Bystander bystander, Calls calls) =>
            [$"{size}", bystander.Name, $"{calls.Count:N0}", $"{calls.Failed:N0}", $"{calls.SentAgain:N0}", calls.Times, alone.Traffic[bystander].Times];
    }

    private static IEnumerable<ScaleFigure> DescribeTraffic(string what, Day day)
    {
        foreach (var bystander in Bystander.All)
        {
            var calls = day.Traffic[bystander];
            string[] sentAgain = calls.SentAgain > 0 ? [$"{calls.SentAgain:N0} sent again"] : [];
            var outcome = string.Join("; ", [$"{calls.Failed:N0} of {calls.Count:N0} failed", .. calls.Causes, .. sentAgain, calls.Times]);
            yield return Judge($"{what}: {bystander.Name}", outcome, "none fails", calls.Failed == 0);
        }
    }

    private static ScaleFigure CompareUpload(string what, Day day, Day alone, bool isJudged)
    {
        var slowdown = day.Traffic[Bystander.Upload].Median / alone.Traffic[Bystander.Upload].Median;
        var figure = new ScaleFigure($"{what}: upload's time against alone", double.IsNaN(slowdown) ? "none has ended" : $"{slowdown:0.00} times");
        return isJudged ? Judge(figure.What, figure.Value, $"at most {MaxUploadSlowdown} times", slowdown <= MaxUploadSlowdown) : figure;
    }

    // Without these, a day without failures could be one on which the server had room.
    private static ScaleFigure[] DescribeControls(string what, Day day) =>
    [
        Judge($"{what}: clients' memory held", $"{100 * day.Fullness:0} %", $"at least {100 * MinFullness:0} %", day.Fullness >= MinFullness),
        Judge($"{what}: more visitors than fit", day.HasOverflowed ? "yes" : "no", "yes", day.HasOverflowed),
        Judge(
            $"{what}: hung requests", string.Join("; ", day.Hung.Select(clients => $"{clients.Waiting:N0} wait, {clients.Refused:N0} refused")),
            "each is refused", day.Hung.All(clients => clients.Refused > 0)),
        Judge(
            $"{what}: strangers' connections", $"{day.StrangerConnections:N0}", $"at least {SilentStrangers.Count:N0}",
            day.StrangerConnections >= SilentStrangers.Count),
        new($"{what}: server's peak, resident", $"{day.PeakBytes >> 20:N0} MiB"),
    ];

    private static ScaleFigure Judge(string what, string value, string goal, bool isMet) =>
        new(what, value, $"{goal}: {(isMet ? "met" : "missed")}") { IsMissed = !isMet };

    private sealed record Measured(IReadOnlyList<ScaleFigure> Figures, IReadOnlyList<string[]> Rows);
}

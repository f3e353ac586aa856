using Pico.Benchmarks.Reports;

namespace Pico.Benchmarks.Distance;

/// <summary>The few rows of a whole run that the benchmarks' README shows.</summary>
internal static class DistanceSummary
{
    /// <summary>The group of <c>--only</c> that runs just these cases.</summary>
    public const string Name = "links";

    private static readonly string[] Shown =
        ["beside-0.5-download-8", "beside-2-download-8", "loss-1", "loss-8", "loss-8-cubic", "shared-10-20-download", "clean-100-download"];

    /// <summary>True if the table has a row for this case.</summary>
    public static bool Shows(DistanceCase @case) => Shown.Contains(@case.Name);

    /// <summary>The first figure of some cases.</summary>
    public static string Of(IReadOnlyList<CaseResult> results)
    {
        var rows =
            from result in results
            where Shows(result.Case)
            let figure = result.Figures[0]
            select new[] { $"{result.Case.Shape}", figure.What, Figure.Text(figure.Direct), Figure.Text(figure.Pico) };
        return MarkdownTable.Of(["link", "measurement", "direct", "Pico"], rows);
    }
}

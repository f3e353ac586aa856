using Pico.Benchmarks.Reports;

namespace Pico.Benchmarks.Distance;

/// <summary>The few rows of a whole run that <c>docs/benchmarks.md</c> shows.</summary>
internal static class DistanceSummary
{
    private static readonly string[] Shown =
        ["beside-0.5-download-8", "beside-2-download-8", "loss-1", "loss-8", "loss-8-cubic", "clean-100-download"];

    /// <summary>The first figure of some cases, and how many goals of all cases were met.</summary>
    public static string Of(IReadOnlyList<CaseResult> results)
    {
        var rows =
            from result in results
            where Shown.Contains(result.Case.Name)
            let figure = result.Figures[0]
            select new[] { $"{result.Case.Shape}", figure.What, Figure.Text(figure.Direct), Figure.Text(figure.Pico) };
        Figure[] goals = [.. results.SelectMany(result => result.Figures).Where(figure => figure.Goal.Length > 0)];
        return MarkdownTable.Of(["line", "what", "direct", "Pico"], rows) + $"\nThe whole run met {goals.Count(goal => goal.IsMet)} of {goals.Length} goals.";
    }
}

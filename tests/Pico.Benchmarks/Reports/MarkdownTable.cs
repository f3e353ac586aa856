namespace Pico.Benchmarks.Reports;

/// <summary>Writes tables in Markdown.</summary>
internal static class MarkdownTable
{
    /// <summary>The table, with a line break at its end.</summary>
    public static string Of(IReadOnlyList<string> columns, IEnumerable<string[]> rows) =>
        Line(columns) + Line(columns.Select(_ => "---")) + string.Concat(rows.Select(Line));

    private static string Line(IEnumerable<string> cells) => $"| {string.Join(" | ", cells)} |\n";
}

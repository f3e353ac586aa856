using Spectre.Console;

namespace Pico.Benchmarks.Scale.Reports;

/// <summary>How a part's figures are shown in the terminal.</summary>
internal static class ScaleReport
{
    private static readonly string[] Columns = ["what", "measured", "goal"];

    public static void Print(IAnsiConsole console, ScaleResult result)
    {
        console.WriteLine(result.Ran);
        var table = new Table().Border(TableBorder.Simple).AddColumns(Columns);
        foreach (var figure in result.Figures)
            table.AddRow(new Text(figure.What), new Text(figure.Value), new Text(figure.Goal));
        console.Write(table);
        Console.WriteLine(result.Summary);
    }
}

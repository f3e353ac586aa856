using System.Globalization;
using Pico.Benchmarks.Reports;
using Pico.TestSupport.Lines;
using static Pico.Benchmarks.Customer.CustomerWay;

namespace Pico.Benchmarks.Customer;

/// <summary>The tables of a distant customer's benchmark.</summary>
/// <param name="cases">The cases, in the order of the rows.</param>
/// <param name="ways">The names of the ways, in the order of the columns.</param>
/// <param name="times">The milliseconds of each case and way, one for each round.</param>
internal sealed class CustomerReport(CustomerCase[] cases, string[] ways, ILookup<(CustomerCase, string), double> times)
{
    /// <summary>The medians of the rounds, for the manual.</summary>
    public string Summarize() => MarkdownTable.Of(
        ["time in ms", "link", $"{Direct} (with BBR)", $"{Ssh} (with BBR)", $"`{Forward}`"],
        cases.Select(row => new[] { row.Title, Describe(row.Shape), Pair(row, Direct, DirectBbr), Pair(row, Ssh, SshBbr), Format(MedianOf(row, Forward)) }));

    /// <summary>Every way, with its fastest and its slowest round.</summary>
    public string FormatDetails() => MarkdownTable.Of(
        ["time in ms", .. ways, $"{Forward} against {DirectBbr}"],
        cases.Select(row => (string[])[row.Name, .. ways.Select(way => Spread(row, way)), $"{MedianOf(row, Forward) / MedianOf(row, DirectBbr):0.00}"]));

    private static string Describe(LineShape shape) =>
        shape.LossPercent > 0 ? FormattableString.Invariant($"{shape.Megabits} Mbit/s, {shape.LossPercent} % loss") : $"{shape.Megabits} Mbit/s";

    // The rounds of a transfer differ by more than a tenth of a second.
    private static string Format(double milliseconds) =>
        (milliseconds < 2_000 ? milliseconds : Math.Round(milliseconds / 100) * 100).ToString("N0", CultureInfo.InvariantCulture);

    private double MedianOf(CustomerCase row, string way) => Median.Of(times[(row, way)]);

    private string Pair(CustomerCase row, string cubic, string bbr) => $"{Format(MedianOf(row, cubic))} ({Format(MedianOf(row, bbr))})";

    private string Spread(CustomerCase row, string way) =>
        $"{Format(MedianOf(row, way))} ({Format(times[(row, way)].Min())}–{Format(times[(row, way)].Max())})";
}

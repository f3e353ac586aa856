using Pico.Benchmarks.Reports;
using static Pico.Benchmarks.Web.WebWay;

namespace Pico.Benchmarks.Web;

/// <summary>The tables of a distant pod's benchmark.</summary>
/// <param name="cases">The cases, in the order of the rows.</param>
/// <param name="ways">The names of the ways, in the order of the columns.</param>
/// <param name="times">The milliseconds of each case and way, one for each round.</param>
internal sealed class WebReport(WebCase[] cases, string[] ways, ILookup<(WebCase, string), double> times)
{
    /// <summary>The medians of the rounds, for the manual.</summary>
    public string Summarize() => MarkdownTable.Of(
        ["time in ms", Direct, OneReplica, TwoReplicas],
        cases.Select(row => new[] { row.Title, $"{MedianOf(row, Direct):N0}", $"{MedianOf(row, OneReplica):N0}", $"{MedianOf(row, TwoReplicas):N0}" }));

    /// <summary>Every way, with its fastest and its slowest round.</summary>
    public string FormatDetails() => MarkdownTable.Of(
        ["time in ms", .. ways, $"worse ratio to {Direct}"],
        cases.Select(row => (string[])[row.Name, .. ways.Select(way => Spread(row, way)), $"{WorseRatio(row):0.00}"]));

    /// <summary>The names of the cases that have missed their goal.</summary>
    public IEnumerable<string> FindMissed() => cases
        .Where(row => RatioOf(row, OneReplica) > row.MaxRatio || RatioOf(row, TwoReplicas) > (row.MaxRatioOfTwo ?? row.MaxRatio))
        .Select(row => row.Name);

    private double MedianOf(WebCase row, string way) => Median.Of(times[(row, way)]);

    private double WorseRatio(WebCase row) => Math.Max(RatioOf(row, OneReplica), RatioOf(row, TwoReplicas));

    private double RatioOf(WebCase row, string way) => MedianOf(row, way) / MedianOf(row, Direct);

    private string Spread(WebCase row, string way) => $"{MedianOf(row, way):N0} ({times[(row, way)].Min():N0}–{times[(row, way)].Max():N0})";
}

using System.Globalization;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Database;

/// <summary>The tables and goals of the database's benchmark. A ratio to SSH is the median of the rounds' ratios.</summary>
/// <param name="loads">The loads, in the order of the rows.</param>
/// <param name="ways">The names of the ways, in the order of the columns.</param>
/// <param name="samples">The samples of each load and way, in the order of the rounds.</param>
internal sealed class DatabaseReport(DatabaseLoad[] loads, string[] ways, ILookup<(DatabaseLoad, string), DatabaseSample> samples)
{
    /// <summary>The way without a tunnel.</summary>
    public const string Direct = "direct";

    /// <summary>The way that the others are compared with.</summary>
    public const string Ssh = "SSH";

    /// <summary>The way that has goals.</summary>
    public const string OneNode = "one server";

    /// <summary>The way through one node of another build. The manual leaves it out.</summary>
    public const string Baseline = "baseline";

    private const double MinRate = 0.9;

    /// <summary>The goals, and the tables for the manual.</summary>
    public ScaleResult Summarize()
    {
        string[] shown = [.. ways.Where(way => way != Baseline)];
        var cpu = FormatTable("CPU", [.. shown.Where(way => way != Direct)], FormatCpu);
        return new("The goals through one node, as ratios to SSH. A missed one does not fail the run.", [.. loads.SelectMany(Judge)])
        {
            Summary = $"{cpu}\n{FormatTable("throughput", shown, FormatRate)}",
        };
    }

    /// <summary>A table of all tunnels, with the scatter of the rounds and each process's CPU.</summary>
    public string FormatDetails()
    {
        var rows = from load in loads
                   from way in ways
                   where way != Direct
                   let ratios = ListRatios(load, way, sample => sample.Cpu)
                   let middle = $"{Format(ratios[ratios.Length / 4])}–{Format(ratios[^(1 + (ratios.Length / 4))])}"
                   let processes = samples[(load, way)].First().CpuByProcess.Keys
                       .Select(process => $"{process} {load.FormatCpu(MedianOf(load, way, sample => sample.CpuByProcess[process]))}")
                   select new[] { load.Title, way, FormatRate(load, way), FormatCpu(load, way), middle, string.Join(", ", processes) };
        return MarkdownTable.Of(["load", "way", "throughput", "CPU (against SSH)", "middle half of the rounds", "CPU by process"], rows);
    }

    // Runs differ by more than a tenth, so a second decimal would claim more than is known.
    private static string Format(double ratio) => ratio.ToString("0.0", CultureInfo.InvariantCulture);

    private ScaleFigure[] Judge(DatabaseLoad load)
    {
        var cpu = Median.Of(ListRatios(load, OneNode, sample => sample.Cpu));
        var rate = Median.Of(ListRatios(load, OneNode, sample => sample.Rate));
        return
        [
            ScaleFigure.AtMost($"CPU: {load.Title}", cpu, load.MaxCpu, null, "0.00", " ×"),
            new($"rate: {load.Title}", string.Create(CultureInfo.InvariantCulture, $"{rate:0.00} ×"),
                $"at least {Format(MinRate)} ×: {(rate < MinRate ? "missed" : "met")}"),
        ];
    }

    private string FormatTable(string title, string[] columns, Func<DatabaseLoad, string, string> cell) =>
        MarkdownTable.Of([title, .. columns], loads.Select(load => columns.Select(way => cell(load, way)).Prepend(load.Title).ToArray()));

    private string FormatRate(DatabaseLoad load, string way) => load.FormatRate(MedianOf(load, way, sample => sample.Rate));

    private string FormatCpu(DatabaseLoad load, string way)
    {
        var cpu = load.FormatCpu(MedianOf(load, way, sample => sample.Cpu));
        return way == Ssh ? cpu : $"{cpu} ({Format(Median.Of(ListRatios(load, way, sample => sample.Cpu)))})";
    }

    // Median.Of keeps five decimal places, which is too few for the seconds of one byte.
    private double MedianOf(DatabaseLoad load, string way, Func<DatabaseSample, double> value) =>
        Median.Of(samples[(load, way)].Select(sample => value(sample) * load.Work)) / load.Work;

    /// <summary>Each round's ratio to SSH, smallest first.</summary>
    private double[] ListRatios(DatabaseLoad load, string way, Func<DatabaseSample, double> value) =>
        [.. samples[(load, way)].Zip(samples[(load, Ssh)], (own, ssh) => value(own) / value(ssh)).Order()];
}

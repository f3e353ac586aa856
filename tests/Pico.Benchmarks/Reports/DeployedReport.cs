using System.Globalization;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Reports;

/// <summary>Compares the deployed targets with as many nginx and HAProxy in a row.</summary>
internal static class DeployedReport
{
    private static readonly string[] Columns =
        ["workload", "Pico", "to two nginx", "to two HAProxy", "relayed", "to three nginx", "to three HAProxy"];

    /// <summary>Each target of Pico, and what it is compared with.</summary>
    public static IReadOnlyList<(string Pico, string Nginx, string HAProxy)> Comparisons { get; } =
        [(Deployed.OneNode, Deployed.TwoNginx, Deployed.TwoHAProxy), (Deployed.Relayed, Deployed.ThreeNginx, Deployed.ThreeHAProxy)];

    /// <summary>The table of <c>docs/benchmarks.md</c>; null unless all six targets had one of its loads.</summary>
    public static string? Markdown(IReadOnlyList<Measurement> measurements)
    {
        string[][] rows = [.. DeployedLoad.All.Select(load => Row(measurements, load)).OfType<string[]>()];
        if (rows.Length == 0)
            return null;
        var peaks = measurements.Where(m => m.Target is Deployed.OneNode or Deployed.Relayed).Select(m => m.ResidentPeak).ToArray();
        var idle = measurements.First(m => m is { Target: Deployed.OneNode, Scenario: "idle" }).Resident;
        return $"{MarkdownTable.Of(Columns, rows)}\n{MarkdownTable.Of(["resident memory", "idle", "peak"], [Memory("agent"), Memory("server")])}";

        string[] Memory(string process) => [process, Megabytes(idle[process]), Megabytes(peaks.Max(peak => peak[process]))];
    }

    private static string[]? Row(IReadOnlyList<Measurement> measurements, DeployedLoad load)
    {
        List<string> cells = [load.Title];
        foreach (var targets in Comparisons)
        {
            if (Find(targets.Pico) is not { } pico || Find(targets.Nginx) is not { } nginx || Find(targets.HAProxy) is not { } haproxy)
                return null;
            cells.Add(pico.IsBulk ? Text(pico.TotalCpuPerGigabyte, "0.0") + " s/GB" : Text(pico.TotalCpuPer1000 * 1000, "0") + " µs");
            cells.Add(Text(pico.TotalCpuPer1000 / nginx.TotalCpuPer1000, "0.0"));
            cells.Add(Text(pico.TotalCpuPer1000 / haproxy.TotalCpuPer1000, "0.0"));
        }

        return [.. cells];

        Measurement? Find(string target) =>
            measurements.FirstOrDefault(m => m.Target == target && m.Scenario == load.Scenario && m.Connections == load.Connections);
    }

    private static string Megabytes(double mebibytes) => Text(mebibytes * Measurement.MegabytesPerMebibyte, "0") + " MB";

    private static string Text(double value, string format) => value.ToString(format, CultureInfo.InvariantCulture);
}

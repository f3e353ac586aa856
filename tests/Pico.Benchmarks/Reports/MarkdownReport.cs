using System.Text;

namespace Pico.Benchmarks.Reports;

/// <summary>Writes <c>docs/benchmarks.md</c>, without the sections of other benchmarks (<see cref="PageSections"/>), which it keeps.</summary>
internal static class MarkdownReport
{
    public static void Write(string path, string command, RunPlan plan, MachineFacts machine, IReadOnlyList<Measurement> measurements)
    {
        var text = new StringBuilder();
        text.Append($"""
            # Benchmarks

            `{command}` writes this page down to "Memory without load".

            This page compares Pico's cost and latency with nginx's. [Goals](#goals) is the summary.

            One nginx is the service. Each target forwards to it over loopback, and `wrk` makes the load on the same cores.
            So requests per second measure the whole chain, and the CPU columns measure the target alone. The targets take turns.
            Each figure is the median of {plan.Repeat} runs of {plan.Seconds} s after a warm-up; ± is half their range. The p99 of `fairness` varies most between runs.
            `small`, `64k` and `10m` fetch 128 B, 64 KiB and 10 MiB. `fairness` is `small` beside four downloads.
            MB and GB are 10⁶ and 10⁹ bytes of bodies. nginx's configuration is in `tests/Pico.Benchmarks/Nginx`.


            """);
        Table(text, ["target", "what"], plan.Targets.Select(target => new[] { $"`{target.Name}`", target.Description }));
        text.AppendLine("## The machine\n");
        Table(text, ["", ""], machine.Facts.Select(fact => new[] { fact.Name, fact.Value }));

        text.AppendLine("## Goals\n");
        Table(text, ["at most", "required", "aimed at", "measured", ""],
            Goal.Compare(measurements).Select(goal => new[] { goal.Text, goal.Required, goal.Aimed, goal.Measured, goal.IsMet ? "met" : "missed" }));

        text.AppendLine("## Loads\n");
        Table(text, Texts.Columns, measurements.Where(measurement => measurement.Connections > 0).Select(Texts.Row));

        text.AppendLine("## Memory without load\n");
        Table(text, ["when", "target", "RSS MiB", "peak MiB"],
            from measurement in measurements
            where measurement.Connections == 0
            select new[]
            {
                measurement.Scenario, measurement.Target,
                Texts.ByProcess(measurement.Resident, "0.0"), Texts.ByProcess(measurement.ResidentPeak, "0.0"),
            });
        text.Append(PageSections.Read(path));
        File.WriteAllText(path, text.ToString().TrimEnd() + "\n");
    }

    public static void Table(StringBuilder text, IReadOnlyList<string> columns, IEnumerable<string[]> rows)
    {
        text.AppendLine("| " + string.Join(" | ", columns) + " |");
        text.AppendLine("|" + string.Concat(Enumerable.Repeat(" --- |", columns.Count)));
        foreach (var row in rows)
            text.AppendLine("| " + string.Join(" | ", row) + " |");
        text.AppendLine();
    }
}

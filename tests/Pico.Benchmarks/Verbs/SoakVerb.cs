using System.CommandLine;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Soak;
using Pico.Benchmarks.Targets;
using Spectre.Console;

namespace Pico.Benchmarks.Verbs;

/// <summary>Mixed traffic for an hour, after which nothing may have drifted: `make soak`.</summary>
internal static class SoakVerb
{
    /// <summary>Room for the table's rows; without a terminal the console would assume 80 columns.</summary>
    private const int MinWidth = 120;

    private static readonly string[] Columns = ["what", "at the start", "in the last tenth", "at most", ""];

    private static readonly Option<int> Minutes = new("--minutes") { Description = "How long it runs; 2 at least.", DefaultValueFactory = _ => 60 };
    private static readonly Option<bool> WriteDocs = new("--write-docs") { Description = "Write its section of the benchmarks' README." };

    public static Command Create()
    {
        Minutes.Validators.Add(result =>
        {
            if (result.Tokens.Any(token => int.TryParse(token.Value, out var value) && value is < 2 or > 10_000))
                result.AddError("--minutes must be between 2 and 10000.");
        });
        var command = new Command("soak", "Mixed traffic, churn, resets and reconnects for an hour: memory, handles, threads and latency must not drift.")
        {
            Minutes, WriteDocs, CommonOptions.PicoServer, CommonOptions.PicoAgent,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var time = TimeProvider.System;
        using var workspace = new Workspace();
        var servicePort = FreePort.Take(1)[0];
        var context = await CommonOptions.PrepareAsync(parsed, workspace, servicePort, Target.All, time, cancellation);
        await using var service = NginxProcess.StartService(workspace, servicePort, time);

        var run = new SoakRun(context with { SecuresTunnels = true }, TimeSpan.FromMinutes(parsed.GetValue(Minutes)), Console.WriteLine);
        await run.RunAsync(cancellation);

        var goals = SoakVerdict.Judge(run.Samples, run.Latencies);
        Print(run, goals);
        var summary = Summary(goals);
        Console.WriteLine(summary);
        if (parsed.GetValue(WriteDocs))
            PageSections.Write(workspace, "soak", summary, parsed, time);
        return goals.All(goal => goal.IsMet) ? 0 : throw new BenchmarkException("Something drifted.");
    }

    private static string[] Row(Goal goal) => [goal.Text, goal.Aimed, goal.Measured, goal.Required, goal.IsMet ? "met" : "missed"];

    private static void Print(SoakRun run, IReadOnlyList<Goal> goals)
    {
        Console.WriteLine(run.Ran);
        var table = new Table().Border(TableBorder.Simple).AddColumns(Columns);
        foreach (var goal in goals)
            table.AddRow(Row(goal));
        AnsiConsole.Profile.Width = Math.Max(AnsiConsole.Profile.Width, MinWidth);
        AnsiConsole.Write(table);
    }

    /// <summary>The memory of server and agent, the latency, and whatever else has drifted.</summary>
    private static string Summary(IReadOnlyList<Goal> goals)
    {
        var shown = goals.Where(goal =>
            !goal.IsMet || goal.Text is $"server: {SoakVerdict.Memory}" or $"agent: {SoakVerdict.Memory}" or SoakVerdict.AgentPeak or SoakVerdict.Latency);
        var rows = shown.Select(goal => new[] { goal.Text, goal.Aimed, goal.Measured });
        return MarkdownTable.Of(["what", "at the start", "in the last tenth"], rows);
    }
}

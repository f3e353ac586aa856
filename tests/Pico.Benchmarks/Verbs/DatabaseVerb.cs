using System.CommandLine;
using Pico.Benchmarks.Database;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Targets;
using Spectre.Console;

namespace Pico.Benchmarks.Verbs;

/// <summary>Only the way to a database, of all that `make bench` measures: `make bench ARGS=database`.</summary>
internal static class DatabaseVerb
{
    private static readonly Option<bool> Quick = new("--quick") { Description = "One round with little work, to see that it works." };
    private static readonly Option<int?> Rounds = CommonOptions.Rounds("How often each load takes each way. Default: 15.");
    private static readonly Option<int?> Seed = new("--seed") { Description = "Repeats the order of an earlier run." };
    private static readonly Option<bool> WriteDocs = new("--write-docs")
    {
        Description = "Write its section of docs/benchmarks.md, as a run without options does.",
    };

    public static Command Create()
    {
        var command = new Command(DatabaseRun.Name, "PostgreSQL through `forward`, beside a reverse SSH tunnel: rate and CPU. Takes about six minutes.")
        {
            Quick, Rounds, Seed, WriteDocs, CommonOptions.Baseline, CommonOptions.PicoServer, CommonOptions.PicoAgent,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var time = TimeProvider.System;
        using var workspace = new Workspace();
        var context = await CommonOptions.PrepareAsync(parsed, workspace, servicePort: 0, Target.All, time, cancellationToken);
        var plan = DatabasePlan.Create(parsed.GetValue(Quick));
        plan = plan with { Rounds = parsed.GetValue(Rounds) ?? plan.Rounds, Seed = parsed.GetValue(Seed) ?? plan.Seed };

        var result = await DatabaseRun.RunAsync(context, CommonOptions.BaselineOf(parsed), plan, cancellationToken);
        ScaleReport.Print(AnsiConsole.Console, result);
        // The command line begins with the verb.
        if (parsed.GetValue(WriteDocs) || parsed.Tokens.Count == 1)
            PageSections.Write(workspace, DatabaseRun.Name, result.Summary!, parsed, time);
        return 0;
    }
}

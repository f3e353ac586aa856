using System.CommandLine;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Soak;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Verbs;

/// <summary>A vendor's year without a restart: <c>make soak</c>.</summary>
internal static class SoakVerb
{
    private static readonly Option<bool> Quick = new("--quick") { Description = "Play a few events, in about a minute. This finds only large leaks." };
    private static readonly Option<bool> WriteDocs = new("--write-docs") { Description = "Write its section of docs/benchmarks.md." };

    public static Command Create()
    {
        var command = new Command("soak", "Plays a vendor's year. It fails on a wrong byte, a cut without a listed cause, a false warning, or excess growth.")
        {
            Quick, WriteDocs, CommonOptions.PicoServer, CommonOptions.PicoAgent,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var time = TimeProvider.System;
        using var workspace = new Workspace();
        var target = await CommonOptions.PrepareAsync(parsed, workspace, Ports.Free(), Target.All, time, cancellation);
        await using var context = new SoakContext(target, cancellation);
        using var run = new SoakRun(context, parsed.GetValue(Quick) ? YearPlan.Quick : YearPlan.Whole);

        var figures = await run.RunAsync();
        Console.WriteLine(figures);
        if (parsed.GetValue(WriteDocs))
            PageSections.Write(workspace, "soak", figures, parsed, time);
        return 0;
    }
}

using System.CommandLine;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Targets;
using Spectre.Console;

namespace Pico.Benchmarks.Verbs;

/// <summary>Pico at the size that users need: `make bench-scale`. Each part starts the processes that it needs, and ends them.</summary>
internal static class ScaleVerb
{
    private static readonly Option<string[]> Only = CommonOptions.Names("--only", "Parts", ScalePart.All.SelectMany(part => part.Cases.Prepend(part.Name)));
    private static readonly Option<bool> Quick = new("--quick") { Description = "Small numbers, to see that it works." };
    private static readonly Option<int?> Agents = new("--agents") { Description = "How many agents the parts `quiet`, `return`, `fleet` and `roll` have." };
    private static readonly Option<int?> Rounds = CommonOptions.Rounds("How many rolling updates the part `roll` makes. Default: 3.");
    private static readonly Option<ushort> MinReady = new("--min-ready-seconds") { Description = "The chart's server.minReadySeconds, for the part `roll`." };
    private static readonly Option<bool> WriteDocs = new("--write-docs") { Description = "Write the parts' sections of the benchmarks' pages, as a run without options does." };

    public static Command Create()
    {
        var command = new Command("scale", "Many tunnels, streams and endpoints, and a large cluster: memory, CPU, time.")
        {
            Only, Quick, Agents, Rounds, MinReady, WriteDocs, CommonOptions.Baseline, CommonOptions.PicoServer, CommonOptions.PicoAgent,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        // Threads that spin for work would take CPU from the agents, which share this process's cores.
        AppContext.SetData("System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", "0");

        var time = TimeProvider.System;
        using var workspace = new Workspace();
        var pico = await Publisher.PublishAsync(workspace, parsed.GetValue(CommonOptions.PicoServer), parsed.GetValue(CommonOptions.PicoAgent), Console.WriteLine, cancellation);
        var names = parsed.GetValue(Only) is { Length: > 0 } given ? given : [.. ScalePart.All.Select(part => part.Name)];
        var missed = 0;
        foreach (var part in ScalePart.All.Where(part => names.Contains(part.Name) || part.Cases.Any(names.Contains)))
        {
            var start = time.GetTimestamp();
            void Say(string text) => Console.WriteLine($"{part.Name} {time.GetElapsedTime(start):mm\\:ss}  {text}");
            var sizes = parsed.GetValue(Quick) ? ScaleSizes.Quick : ScaleSizes.Full;
            if (parsed.GetValue(Agents) is { } agents)
                sizes = sizes with { Returning = agents, QuietTunnels = [2 * agents], Fleet = sizes.Fleet with { Agents = agents } };
            var roll = sizes.Roll with
            {
                Customers = parsed.GetValue(Agents) ?? sizes.Roll.Customers,
                Updates = parsed.GetValue(Rounds) ?? sizes.Roll.Updates,
                MinReadySeconds = parsed.GetValue(MinReady),
            };
            sizes = sizes with { Roll = roll };
            var context = new ScaleContext(workspace, pico, sizes, time, Say) { Chosen = names, Baseline = CommonOptions.BaselineOf(parsed) };
            var result = await part.RunAsync(context, cancellation);
            missed += result.Figures.Count(figure => figure.IsMissed);
            ScaleReport.Print(AnsiConsole.Console, result);
            // The command line begins with the verb.
            if ((parsed.GetValue(WriteDocs) || parsed.Tokens.Count == 1) && result.Summary is { } summary)
                PageSections.Write(workspace, part.Name, summary, parsed, time);
        }

        return missed == 0 ? 0 : throw new BenchmarkException($"Goals that were missed: {missed}.");
    }
}

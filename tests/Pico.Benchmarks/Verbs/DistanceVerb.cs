using System.CommandLine;
using Pico.Benchmarks.Distance;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Verbs;

/// <summary>Pico beside direct connections on long, thin and lossy lines: `make bench-distance`.</summary>
internal static class DistanceVerb
{
    private static readonly Option<string[]> Only = CommonOptions.Names(
        "--only", "Groups or cases", [.. DistanceCase.All.Select(c => c.Group).Distinct(), .. DistanceCase.All.Select(c => c.Name)]);

    private static readonly Option<bool> WithoutBbr = new("--without-bbr") { Description = "The kernel refuses BBR in every case." };
    private static readonly Option<bool> HAProxy = new("--haproxy") { Description = "HAProxy stands in front of the nodes, as a TCP proxy." };
    private static readonly Option<bool> Relayed = new("--relayed") { Description = "The tunnels end at one node, and the clients use the other." };
    private static readonly Option<bool> WriteDocs = new("--write-docs") { Description = "Write its section of docs/benchmarks.md." };

    public static Command Create()
    {
        var command = new Command("distance", "Pico beside direct connections on long, thin and lossy lines. Needs root.")
        {
            Only, WithoutBbr, HAProxy, Relayed, WriteDocs, CommonOptions.PicoServer, CommonOptions.PicoAgent,
        };
        command.Validators.Add(result =>
        {
            var isChanged = new Option[] { Only, WithoutBbr, HAProxy, Relayed }.Any(option => result.GetResult(option) is { Implicit: false });
            if (result.GetValue(WriteDocs) && isChanged)
                result.AddError("--write-docs needs the whole run, without --only, --without-bbr, --haproxy and --relayed.");
        });
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (!Environment.IsPrivilegedProcess)
            throw new BenchmarkException("Only root may make the network namespaces of a line. Run this with sudo.");

        // Threads that spin for work would take half of this process's CPU. Other verbs measure this program, so its own settings stay.
        AppContext.SetData("System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", "0");

        var time = TimeProvider.System;
        using var workspace = new Workspace();
        var (server, agent) = (parsed.GetValue(CommonOptions.PicoServer), parsed.GetValue(CommonOptions.PicoAgent));
        var programs = await Publisher.PublishAsync(workspace, server, agent, Console.WriteLine, cancellationToken);
        var setup = new PicoSetup(programs, workspace.Temporary, workspace.Credentials)
        {
            WithoutBbr = parsed.GetValue(WithoutBbr),
            BehindHAProxy = parsed.GetValue(HAProxy),
            Relayed = parsed.GetValue(Relayed),
        };
        var only = parsed.GetValue(Only) ?? [];
        var cases = DistanceCase.All.Where(c => only.Length == 0 || only.Contains(c.Group) || only.Contains(c.Name));

        var start = time.GetTimestamp();
        using var run = new DistanceRun(setup, time, text => Console.WriteLine($"{time.GetElapsedTime(start):mm\\:ss}  {text}"));
        var results = await run.RunAsync(cases, cancellationToken);
        Console.WriteLine($"\n{MarkdownTable.Of(["line", .. Figure.Columns], results.SelectMany(result => result.Rows()))}");
        Console.WriteLine($"On the worst line, the machine delivered {results.Max(result => result.LateShare):P1} of the packets over 5 ms late.");
        if (parsed.GetValue(WriteDocs))
            PageSections.Write(workspace, "distance", DistanceSummary.Of(results), parsed, time);

        var missed = results.Where(result => result.Figures.Any(figure => !figure.IsMet)).Select(result => result.Case.Name).ToArray();
        return missed.Length == 0 ? 0 : throw new BenchmarkException($"Missed: {string.Join(',', missed)}");
    }
}

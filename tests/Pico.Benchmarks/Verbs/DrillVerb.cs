using System.CommandLine;
using System.Globalization;
using Pico.Benchmarks.Drill;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Verbs;

/// <summary>What the person on call gets for each kind of fault: <c>make drill</c>.</summary>
internal static class DrillVerb
{
    private static readonly Option<string[]> Only = CommonOptions.Names("--only", "The cases to play", DrillCases.All.Select(each => each.Name));

    private static readonly Option<FileInfo> BaselineRules = new Option<FileInfo>("--baseline-rules")
    {
        Description = "The chart's files/alerts.yaml of the build in --baseline. An inhibition.yaml beside it is used too.",
    }.AcceptExistingOnly();

    public static Command Create()
    {
        var command = new Command("drill", "Plays faults in real time, and prints what Alertmanager sends for them. It takes about 35 minutes.")
        {
            Only, CommonOptions.PicoServer, CommonOptions.PicoAgent, CommonOptions.Baseline, BaselineRules,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private static DrillBuild BuildOf(PicoExecutables pico, string rules)
    {
        var inhibition = Path.Combine(Path.GetDirectoryName(rules)!, "inhibition.yaml");
        return new(pico, rules, File.Exists(inhibition) ? inhibition : null);
    }

    private static DrillBuild? BaselineOf(ParseResult parsed) => (CommonOptions.BaselineOf(parsed), parsed.GetValue(BaselineRules)) switch
    {
        ({ } pico, { } rules) => BuildOf(pico, rules.FullName),
        (null, null) => null,
        _ => throw new BenchmarkException("Give both --baseline and --baseline-rules, or neither."),
    };

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var time = TimeProvider.System;
        var baseline = BaselineOf(parsed);
        using var workspace = new Workspace();
        var pico = await Publisher.PublishAsync(
            workspace, parsed.GetValue(CommonOptions.PicoServer), parsed.GetValue(CommonOptions.PicoAgent), Console.WriteLine, cancellationToken);
        var folder = Path.Combine(workspace.Artifacts, "drill", time.GetUtcNow().ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture));
        Console.WriteLine($"The logs and Prometheus's data stay in {folder}.");

        var names = parsed.GetValue(Only) ?? [];
        using var run = new DrillRun(BuildOf(pico, Path.Combine(workspace.Root, "charts", "pico", "files", "alerts.yaml")), baseline, folder, time);
        return await run.RunAsync(DrillCases.All.Where(each => names.Length == 0 || names.Contains(each.Name)), cancellationToken) ? 0 : 1;
    }
}

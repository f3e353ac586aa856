using System.CommandLine;
using Pico.Benchmarks.Database;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Targets;
using Spectre.Console;

namespace Pico.Benchmarks.Verbs;

/// <summary>What happens without a verb: measures loads on targets and reports.</summary>
internal static class RunVerb
{
    /// <summary>
    /// A guard fails only if it is missed in so many runs. Chance, such as a refused connection or a late collection, only adds to what a process
    /// holds or allocates, and only to some processes. A real rise shows in all of them.
    /// </summary>
    private const int GuardRuns = 3;

    private const int FirstWarmupSeconds = 8;

    private static readonly Scenario[] EveryScenario = [.. Scenario.All, .. Scenario.DeployedOnly];

    private static readonly Option<bool> Quick = new("--quick") { Description = "Fewer loads, one second each, once: about three minutes, and rough." };
    private static readonly Option<string[]> Targets = CommonOptions.Names(
        "--targets", "Targets", Target.All.Select(target => target.Name), byDefault: "the first six, which have TLS");
    private static readonly Option<string[]> Scenarios = CommonOptions.Names(
        "--scenarios", "Scenarios",
        EveryScenario.Select(scenario => scenario.Name).Concat([ColdStart.Name, TcpPort.Name, ClientProxyTransfer.Name, ApplicationWays.Name]),
        byDefault: "each target's own; the last four run only by name");
    private static readonly Option<int[]> Connections = new("--connections")
    {
        Description = "Numbers of connections, instead of each scenario's own.",
        AllowMultipleArgumentsPerToken = true,
    };
    private static readonly Option<int> Seconds = new("--seconds") { Description = "Length of a measurement.", DefaultValueFactory = _ => 5 };
    private static readonly Option<int> Repeat = new("--repeat")
    {
        Description = "Repetitions; medians are reported. Without this option or --scenarios, a deployed load that has no aim runs once.",
        DefaultValueFactory = _ => 3,
    };
    private static readonly Option<bool> WriteDocs = new("--write-docs") { Description = "Update docs/benchmarks.md, as a run without options does." };

    public static void AddTo(RootCommand root)
    {
        foreach (var number in new Option[] { Connections, Seconds, Repeat })
        {
            number.Validators.Add(result =>
            {
                if (result.Tokens.Any(token => int.TryParse(token.Value, out var value) && value is < 1 or > 10_000))
                    result.AddError($"{number.Name} must be between 1 and 10000.");
            });
        }

        foreach (var option in new Option[] { Quick, Targets, Scenarios, Connections, Seconds, Repeat, WriteDocs }.Concat(CommonOptions.Programs))
            root.Add(option);
        root.SetAction(RunAsync);
    }

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var time = TimeProvider.System;
        var start = time.GetTimestamp();
        using var workspace = new Workspace();
        var plan = Plan(parsed);
        var servicePort = Ports.Free();
        var context = await CommonOptions.PrepareAsync(parsed, workspace, servicePort, plan.Targets, time, cancellation);
        await using var service = NginxProcess.StartService(workspace, servicePort);

        var writesDocs = parsed.GetValue(WriteDocs) || parsed.Tokens.Count == 0;
        var choosesLoads = new Option[] { Targets, Scenarios, Connections }.Any(option => parsed.GetResult(option) is { Implicit: false });
        if (!choosesLoads)
        {
            var databasePlan = DatabasePlan.Create(parsed.GetValue(Quick));
            Show(DatabaseRun.Name, await DatabaseRun.RunAsync(context, CommonOptions.BaselineOf(parsed), databasePlan, cancellation));
        }

        if (Runs(ColdStart.Name))
            Show(ColdStart.Name, await ColdStart.RunAsync(context, plan.Repeat, cancellation));
        if (Runs(TcpPort.Name))
            Show(TcpPort.Name, await TcpPort.RunAsync(context, plan, cancellation));
        if (Runs(ClientProxyTransfer.Name))
            Show(ClientProxyTransfer.Name, await ClientProxyTransfer.RunAsync(context, plan, cancellation));
        if (Runs(ApplicationWays.Name))
            Show(ApplicationWays.Name, await ApplicationWays.RunAsync(context, plan, cancellation));

        if (plan.Loads.Count == 0)
            return 0;
        using var runner = new Runner(plan, context, Console.WriteLine);
        var measurements = await runner.RunAsync(cancellation);

        ConsoleReport.Print(AnsiConsole.Console, measurements);
        var path = Path.Combine(workspace.Artifacts, "bench.jsonl");
        JsonLines.Write(path, measurements);
        Console.WriteLine($"wrote {path}");
        var (section, table) = LatencyReport.Markdown(measurements) is { } latency ? ("latency", latency) : ("deployed", DeployedReport.Markdown(measurements));
        Console.WriteLine(table);
        if (writesDocs)
            PageSections.Write(workspace, section, table ?? throw new BenchmarkException("--write-docs needs the six deployed targets."), parsed, time);
        Console.WriteLine($"{time.GetElapsedTime(start).TotalSeconds:N0} s");
        var missed = ListMissedGuards(measurements);
        for (var run = 2; run <= GuardRuns && missed.Length > 0; run++)
        {
            Console.WriteLine($"Measuring again with new processes, because of {Describe(missed)}");
            using var again = new Runner(plan, context, Console.WriteLine);
            missed = [.. ListMissedGuards(await again.RunAsync(cancellation)).IntersectBy(missed.Select(goal => goal.Text), goal => goal.Text)];
        }

        return missed.Length == 0 ? 0 : throw new BenchmarkException($"What does not depend on the machine got worse in {GuardRuns} runs: {Describe(missed)}");

        bool Runs(string scenario) => context.Pico is not null && (parsed.GetValue(Scenarios) ?? []).Contains(scenario);

        void Show(string scenario, ScaleResult result)
        {
            ScaleReport.Print(AnsiConsole.Console, result);
            if (writesDocs && result.Summary is { } summary)
                PageSections.Write(workspace, scenario, summary, parsed, time);
        }
    }

    private static Goal[] ListMissedGuards(IReadOnlyList<Measurement> measurements) =>
        [.. Goal.Compare(measurements).Where(goal => goal is { IsGuard: true, IsMet: false })];

    private static string Describe(Goal[] goals) => string.Join("; ", goals.Select(goal => $"{goal.Text}: {goal.Measured}, required {goal.Required}"));

    private static RunPlan Plan(ParseResult parsed)
    {
        var quick = parsed.GetValue(Quick);
        var seconds = quick && !IsGiven(Seconds) ? 1 : parsed.GetValue(Seconds);
        var repeat = quick && !IsGiven(Repeat) ? 1 : parsed.GetValue(Repeat);
        var named = parsed.GetValue(Scenarios) ?? [];
        var targets = ChosenTargets(parsed);
        List<PlannedLoad> loads = [];
        foreach (var scenario in EveryScenario.Where(scenario => named.Length == 0 || named.Contains(scenario.Name)))
        {
            var carriers = targets.FindAll(target => target.IsDeployed || scenario.Protocol == LoadProtocol.Http1);
            if (carriers.Count == 0 && named.Length > 0)
                throw new BenchmarkException($"{scenario.Name} needs a target with TLS, such as {Deployed.OneNode}.");
            loads.AddRange(
                from target in carriers
                from count in ConnectionsOf(scenario, target)
                group target by count into load
                orderby load.Key
                select new PlannedLoad(scenario, load.Key, [.. load], RunsOnce(scenario, load) ? 1 : repeat));
        }

        return new RunPlan(targets, loads, seconds, repeat, quick ? 1 : FirstWarmupSeconds);

        bool IsGiven(Option option) => parsed.GetResult(option) is { Implicit: false };

        // Three rounds of these would make the default run a third longer.
        bool RunsOnce(Scenario scenario, IEnumerable<Target> carriers) => named.Length == 0 && !IsGiven(Repeat)
            && carriers.All(target => target.IsDeployed) && !DeployedLoad.All.Any(load => load.Scenario == scenario.Name && load.Aim is not null);

        int[] ConnectionsOf(Scenario scenario, Target target)
        {
            if (parsed.GetValue(Connections) is { Length: > 0 } given)
                return given;
            if (quick)
                return scenario.QuickConnections;
            int[] deployed = [.. DeployedLoad.All.Where(load => load.Scenario == scenario.Name).Select(load => load.Connections)];
            return target.IsDeployed && (deployed.Length > 0 || named.Length == 0) ? deployed : scenario.Connections;
        }
    }

    /// <summary>With <c>--baseline</c>, each chosen target of Pico gets a twin.</summary>
    private static List<Target> ChosenTargets(ParseResult parsed)
    {
        var named = parsed.GetValue(Targets) ?? [];
        List<Target> targets = [.. Target.All.Where(target => named.Length == 0 ? target.IsDeployed : named.Contains(target.Name))];
        if (CommonOptions.BaselineOf(parsed) is not { } baseline)
            return targets;
        var originals = targets.Where(target => target.NeedsPico).DefaultIfEmpty(Target.All.Single(target => target.Name == "pico"));
        return [.. targets, .. originals.Select(target => target.Baseline(baseline))];
    }
}

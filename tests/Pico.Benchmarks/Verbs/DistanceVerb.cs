using System.CommandLine;
using Pico.Benchmarks.Customer;
using Pico.Benchmarks.Distance;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Targets;
using Pico.Benchmarks.Web;

namespace Pico.Benchmarks.Verbs;

/// <summary>Pico beside SSH and direct connections on long, thin and lossy lines: `make bench-distance`.</summary>
internal static class DistanceVerb
{
    private static readonly Option<string[]> Only = CommonOptions.Names(
        "--only", "Groups or cases",
        [.. CustomerNames, WebRun.Name, .. WebCase.All.Select(c => c.Name), DistanceSummary.Name,
        .. DistanceCase.All.Select(c => c.Group).Distinct(), .. DistanceCase.All.Select(c => c.Name)]);

    private static readonly Option<int?> Rounds = CommonOptions.Rounds("How often the groups `customer` and `web` measure each row. Default: 3.");
    private static readonly Option<bool> Quick = new("--quick") { Description = "The group `customer` has one round with little work, to see that it works." };
    private static readonly Option<bool> WithoutBbr = new("--without-bbr") { Description = "The kernel refuses BBR in every case." };
    private static readonly Option<bool> HAProxy = new("--haproxy") { Description = "HAProxy stands in front of the nodes, as a TCP proxy." };
    private static readonly Option<bool> Relayed = new("--relayed") { Description = "The tunnels end at one node, and the clients use the other." };
    private static readonly Option<bool> HalfFull = new("--half-full") { Description = "Idle connections fill half of a server." };
    private static readonly Option<bool> LimitAgent = new("--limit-agent") { Description = "The agent of the group `customer` has a memory limit of 128 MiB." };
    private static readonly Option<bool> WriteDocs = new("--write-docs") { Description = "Write its sections of docs/benchmarks.md." };

    private static IEnumerable<string> CustomerNames => CustomerCase.CreateAll(isQuick: false).Select(c => c.Name).Prepend(CustomerRun.Name);

    public static Command Create()
    {
        var command = new Command("distance", "Pico beside SSH and direct connections on long, thin and lossy lines. Needs root.")
        {
            Only, Rounds, Quick, WithoutBbr, HAProxy, Relayed, HalfFull, LimitAgent, WriteDocs,
            CommonOptions.Baseline, CommonOptions.PicoServer, CommonOptions.PicoAgent,
        };
        command.Validators.Add(result =>
        {
            string[] only = [.. result.GetResult(Only)?.Tokens.SelectMany(token => token.Value.Split(',')) ?? []];
            var isChanged = new[] { WithoutBbr, HAProxy, Relayed, HalfFull, LimitAgent }.Any(result.GetValue);
            if (result.GetValue(WriteDocs) && (isChanged || only is not ([] or [CustomerRun.Name or WebRun.Name or DistanceSummary.Name])))
                result.AddError("--write-docs needs the whole run or --only customer|web|links, without an option that changes the set-up.");
            if (result.GetValue(HAProxy) && only.Intersect(CustomerNames).Any())
                result.AddError("The group `customer` has no HAProxy. Leave out --haproxy, or choose other cases.");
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
        var setup = new PicoSetup(programs, workspace.Credentials)
        {
            WithoutBbr = parsed.GetValue(WithoutBbr),
            BehindHAProxy = parsed.GetValue(HAProxy),
            Relayed = parsed.GetValue(Relayed),
            IsHalfFull = parsed.GetValue(HalfFull),
        };
        var only = parsed.GetValue(Only) ?? [];
        var start = time.GetTimestamp();
        CustomerCase[] rows = [.. CustomerCase.CreateAll(parsed.GetValue(Quick)).Where(c => IsChosen(CustomerRun.Name, c.Name))];
        if (rows.Length > 0 && !setup.BehindHAProxy)
        {
            var ways = CustomerWay.CreateAll(setup, CommonOptions.BaselineOf(parsed), parsed.GetValue(LimitAgent));
            var rounds = parsed.GetValue(Rounds) ?? (parsed.GetValue(Quick) ? 1 : 3);
            await using var customer = new CustomerRun(workspace, ways, time, Say);
            var report = await customer.RunAsync(rows, rounds, cancellationToken);
            Console.WriteLine($"\n{report.FormatDetails()}\n{report.Summarize()}");
            if (parsed.GetValue(WriteDocs))
                PageSections.Write(workspace, CustomerRun.Name, report.Summarize(), parsed, time);
        }

        List<string> missed = [];
        WebCase[] webRows = [.. WebCase.All.Where(c => IsChosen(WebRun.Name, c.Name))];
        if (webRows.Length > 0)
        {
            var web = new WebRun(WebWay.CreateAll(setup, CommonOptions.BaselineOf(parsed)), time, Say);
            var report = await web.RunAsync(webRows, parsed.GetValue(Rounds) ?? 3, cancellationToken);
            Console.WriteLine($"\n{report.FormatDetails()}\n{report.Summarize()}");
            if (parsed.GetValue(WriteDocs))
                PageSections.Write(workspace, WebRun.Name, report.Summarize(), parsed, time);
            missed.AddRange(report.FindMissed());
        }

        DistanceCase[] cases = [.. DistanceCase.All.Where(c => IsChosen(c.Group, c.Name) || (only.Contains(DistanceSummary.Name) && DistanceSummary.Shows(c)))];
        if (cases.Length > 0)
        {
            using var run = new DistanceRun(setup, time, Say);
            var results = await run.RunAsync(cases, cancellationToken);
            Console.WriteLine($"\n{MarkdownTable.Of(["line", .. Figure.Columns], results.SelectMany(result => result.Rows()))}");
            Console.WriteLine($"On the worst line, the machine delivered {results.Max(result => result.LateShare):P1} of the packets over 5 ms late.");
            if (parsed.GetValue(WriteDocs))
                PageSections.Write(workspace, "distance", DistanceSummary.Of(results), parsed, time);
            missed.AddRange(results.Where(result => result.Figures.Any(figure => !figure.IsMet)).Select(result => result.Case.Name));
        }

        return missed.Count == 0 ? 0 : throw new BenchmarkException($"Missed: {string.Join(',', missed)}");

        bool IsChosen(string group, string name) => only.Length == 0 || only.Contains(group) || only.Contains(name);

        void Say(string text) => Console.WriteLine($"{time.GetElapsedTime(start):mm\\:ss}  {text}");
    }
}

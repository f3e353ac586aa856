using System.Text;
using System.Text.RegularExpressions;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Docs;

/// <summary>
/// Every command of README.md and docs/ works as it is written: each page's commands run one after the other in a clean folder, on a machine of their own as far as network and names go, so
/// with the default ports and the pages' host names. What cannot run there stands below, with where else it is shown.
/// </summary>
public sealed class DocumentedCommandsTests
{
    private const string TutorialPage = "docs/without-kubernetes.md";

    /// <summary>The sections of that page. Each begins with nothing, and shows whole what its commands print.</summary>
    private static readonly string[] Tutorials = [$"{TutorialPage}#set-up-a-cluster", $"{TutorialPage}#connect-a-first-customer"];

    /// <summary>Pages and sections whose commands need what one machine has not.</summary>
    private static readonly Dictionary<string, string> NotHere = new()
    {
        ["README.md#quick-start"] = "needs a cluster: QuickStartTests of Pico.ClusterTests",
        ["docs/production.md"] = "needs a cluster: DocumentedCommandsTests of Pico.ClusterTests",
        ["docs/picoendpoint.md"] = "needs a cluster: DocumentedCommandsTests of Pico.ClusterTests",
        ["docs/teams.md"] = "needs a cluster: TeamsGuideTests of Pico.ClusterTests",
        ["docs/connect-a-customer.md"] = "needs a cluster: QuickStartTests and RemoteServiceTests of Pico.ClusterTests",
        ["docs/manage-customers.md#automate-sign-up"] = "needs a cluster: SignUpTests of Pico.ClusterTests",
        ["docs/publish.md"] = "needs a cluster: IngressGuideTests and PublicUrlTests of Pico.ClusterTests",
        ["docs/workload-clusters.md"] = "needs two clusters: WorkloadClusterTests of Pico.ClusterTests",
        ["docs/reach-clusters.md"] = "needs two clusters: ReachTests of Pico.ClusterTests",
        ["docs/revoke-and-rotate.md"] = "needs two clusters: RotationTests of Pico.ClusterTests",
        ["docs/sidecars.md"] = "needs a cluster: RestartCommandTests of Pico.ClusterTests",
        ["docs/upgrade.md"] = "needs a cluster: GuideValuesTests and RestoreTests of Pico.ClusterTests",
        ["docs/many-customers.md"] = "needs a customer's network: ClientProxyGuideTests and WorkersGuideTests",
        ["docs/install.md"] = "needs a cluster, or the files of a release",
        ["docs/customer-guide.md"] = "installs a service: ServiceTests run its commands in a root of their own",
        ["docs/aspnetcore.md"] = "needs the files of a release: LibraryTests",
        ["docs/benchmarks.md"] = "builds and measures for minutes: the benchmarks",
        ["docs/configuration.md"] = "is made of the options' definitions; the help of each verb is tested",
    };

    /// <summary>Commands that cannot run here, by how they begin.</summary>
    private static readonly (string Pattern, string Why)[] Left =
    [
        ("^(kubectl|helm) ", "needs a cluster: DocumentedCommandsTests of Pico.ClusterTests"),
        ("^pico-agent agent --server wss://agents.example.com ", "needs a published port: RemoteServiceTests of Pico.ClusterTests"),
        ("^make ", "builds; .ci/run does all of them, and DemoTests what `make run` shows"),
        ("^psql ", "needs a database: PostgresTests go through `pico forward` to one"),
    ];

    /// <summary>Commands that show what a failure looks like.</summary>
    private static readonly string[] Fails = ["^pico status check printers"];

    /// <summary>What a page takes for granted. nginx answers on port 4000 in any case.</summary>
    private static readonly Dictionary<string, string[]> Before = new()
    {
        ["docs/monitoring.md"] =
        [
            "pico server --node-id pico-1",
            "pico agent --name edge-berlin --endpoints printers/localhost:1,my-endpoint/localhost:4000",
        ],
        ["docs/standalone-agent.md"] = ["pico server"],
        ["docs/runbook.md"] = ["pico server", "pico agent --endpoints my-endpoint/localhost:4000"],
    };

    [Fact]
    public async Task EveryCommand_OfEveryPage_WorksAsItIsWritten()
    {
        var pages = DocumentedCommand.Pages.Except([TutorialPage]).Concat(Tutorials)
            .Select(p => (Page: p, Commands: Runnable(p))).Where(p => p.Commands.Count > 0).ToArray();

        var results = await Task.WhenAll(pages.Select(p => RunAsync(p.Page, p.Commands)));

        string[] expected =
            ["README.md", "docs/availability.md", "docs/monitoring.md", "docs/tokens.md", "docs/standalone-agent.md", "docs/manage-customers.md"];
        Assert.Superset(expected.Concat(Tutorials).ToHashSet(), pages.Select(p => p.Page).ToHashSet());
        Assert.Empty(DocumentedCommand.Outside(TutorialPage, Tutorials));
        Assert.All(results, r => Assert.True(r.ExitCode == 0, $"{r.Error}\nIt ran until there:\n{r.Text}\nA command that cannot run on one machine belongs in DocumentedCommandsTests, with the reason."));
    }

    [Fact]
    public void WhatIsLeftOut_IsStillThere()
    {
        var all = DocumentedCommand.Pages.SelectMany(DocumentedCommand.Of).Select(c => c.Text).ToArray();

        Assert.All(Left.Select(l => l.Pattern).Concat(Fails), pattern => Assert.Contains(all, text => Regex.IsMatch(text, pattern)));
    }

    private static List<DocumentedCommand> Runnable(string page) =>
        [.. DocumentedCommand.Outside(page, NotHere.Keys).Where(c => !Left.Any(l => Regex.IsMatch(c.Text, l.Pattern)))];

    private static async Task<CommandResult> RunAsync(string page, IEnumerable<DocumentedCommand> commands)
    {
        if (!Environment.IsPrivilegedProcess)
            throw Tool.Lacking("Only root may make network namespaces.");
        using var folder = new TempFolder();
        folder.Write("hosts", "127.0.0.1 localhost server.example.com pico.internal\n::1 localhost\n");
        folder.Write("ready", "ready\n");
        folder.Write("index.html", "hello\n");
        folder.Write("nginx.conf", $$"""
            daemon off; master_process off; pid {{folder.Path}}/nginx.pid; error_log stderr;
            events { worker_connections 1024; }
            http { access_log off; server { listen 4000; root {{folder.Path}}; } }
            """);
        foreach (var (name, text) in DocumentedCommand.FilesOf(page))
            folder.Write(name, text);
        var before = Before.GetValueOrDefault(page, []).Select(c => new DocumentedCommand(page, 0, c));
        var script = folder.Write("page.sh", Script(folder.Path, before.Concat(commands)));

        return await new Command(new Tool("unshare", "util-linux"), "--net", "--mount", "--pid", "--fork", "--kill-child", "bash", script)
        {
            WorkingDirectory = folder.Path,
            Timeout = TimeSpan.FromMinutes(8), // half a minute, if nothing else runs
            Environment = new Dictionary<string, string>
            {
                ["PATH"] = ProgramFolder.Fill(folder.File(".programs")),
                ["no_proxy"] = "*",
                ["PICO_TIMEOUT"] = "1m", // all pages start their programs at once
            },
        }.RunAsync();
    }

    private static string Script(string folder, IEnumerable<DocumentedCommand> commands)
    {
        var script = new StringBuilder();
        script.Append("set -e; ip link set lo up; mount --bind hosts /etc/hosts; set +e\n");
        script.Append($"{Tool.Nginx.Require()} -p {folder} -c {folder}/nginx.conf 2>{folder}/nginx.log &\n");
        script.Append($"source {Path.Combine(AppContext.BaseDirectory, "Docs", "run_commands.sh")}\n");
        foreach (var command in commands)
        {
            // A page that sends a program to the background also says how to wait for it.
            var kind = command.Text.EndsWith('&') ? "run" : command.Kind;
            if (Fails.Any(f => Regex.IsMatch(command.Text, f)))
                kind = "fails";
            script.Append($"step {command.Where} {kind} {Quote(command.Text)}\n");
            if (command.Page == TutorialPage && command.Shown.Count > 0)
                script.Append($"printed {Quote(string.Join('\n', command.Shown))}\n");
        }

        return script.Append("stop_all\n").ToString();
    }

    private static string Quote(string text) => $"'{text.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}

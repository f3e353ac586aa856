using System.Text.RegularExpressions;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;

namespace Pico.ClusterTests.Docs;

/// <summary>
/// The way to production works on a cluster as it is written: the commands run one after the other, in a folder with the packaged chart
/// and the files that the pages show. Where a page shows what came of it, that is what comes.
/// Commands that need no cluster: DocumentedCommandsTests of Pico.IntegrationTests.
/// </summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
public sealed partial class DocumentedCommandsTests(PicoRelease pico)
{
    private const string FirstPage = "docs/install.md#install-with-helm";
    private const string SamplePage = "README.md#quick-start";
    private const string ClusteringPage = "docs/availability.md";
    private const string CustomerPage = "docs/connect-a-customer.md#connect-a-real-customer";
    private const string LastPage = "docs/monitoring.md";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    /// <summary>The last two need the quick start's sample, and run before it is removed.</summary>
    private static readonly string[] SamplePages = [FirstPage, SamplePage, "docs/picoendpoint.md", ClusteringPage];

    /// <summary>In this order: each page builds on what the one before has left.</summary>
    private static readonly string[] ProductionPages = ["docs/production.md", CustomerPage, LastPage];

    private static readonly string[] Pages = [.. SamplePages, .. ProductionPages];

    /// <summary>Pages and sections whose commands are not run here, beside those of <see cref="Remote.Page"/>.</summary>
    private static readonly Dictionary<string, string> NotHere = new()
    {
        ["README.md#next-steps"] = "ends the trial: QuickStartTests",
        ["docs/connect-a-customer.md#try-it-with-a-sample-customer"] = "needs the trial's images: QuickStartTests",
        ["docs/install.md#other-ways-to-install"] = "needs the files of a release: PackagedChartTests",
        ["docs/upgrade.md"] = "follows the other guides: GuideValuesTests and RestoreTests",
        ["docs/sidecars.md"] = "restarts the workloads of all namespaces: RestartCommandTests",
        ["docs/teams.md"] = "needs users who may only edit their namespace: TeamsGuideTests",
        ["docs/manage-customers.md#automate-sign-up"] = "needs the sample and a browser: SignUpTests",
        ["docs/publish.md"] = "begins with a new installation: IngressGuideTests and PublicUrlTests",
        ["docs/workload-clusters.md"] = "needs two clusters: WorkloadClusterTests",
        ["docs/reach-clusters.md"] = "needs two clusters: ReachTests",
        ["docs/revoke-and-rotate.md"] = "needs two clusters: RotationTests",
        ["docs/runbook.md"] = "needs a customer: CustomerConditionsTests",
        ["docs/many-customers.md"] = "needs a customer: RemoteServiceTests",
        ["docs/tokens.md"] = "creates the Secret that other guides need: PublicUrlTests and SignUpTests",
    };

    /// <summary>Commands that are not run here, by how they begin.</summary>
    private static readonly (string Pattern, string Why)[] Left =
    [
        ("^(make|kind|helm install pico artifacts/trial)", "installs the trial's images: QuickStartTests"),
        ("pico-upstream-certificate", "needs cert-manager"),
        ("configmap search-ca", "needs a Service with a private CA: PrivateCaTests"),
    ];

    [Fact]
    public async Task EveryCommand_FromTheChartToAJobThatQueriesACustomer_WorksAsItIsWritten()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await using var database = await PostgresService.StartAsync();
        await using var terminal = await Terminal.OpenAsync(pico, await FindStandInsAsync(kubectl, database.Port));
        try
        {
            foreach (var page in SamplePages)
                await FollowAsync(terminal, page, Commands(page));
            await kubectl.RunAsync("delete", "namespace", "demo-shop");
            await FollowAsync(terminal, FirstPage, Terminal.ToWorkingDirectory);
            // The next pages create private keys, which git clean would delete from the clone.
            await terminal.RunAsync(new(FirstPage, 0, """[[ -d $CLONE/charts && $PWD/ != "$CLONE"/* ]]"""));
            foreach (var page in ProductionPages)
            {
                await terminal.StopJobsAsync();
                await FollowAsync(terminal, page, Commands(page));
            }
        }
        finally
        {
            await terminal.StopJobsAsync();
            await kubectl.TryAsync(["delete", "namespace", .. QuickStartTests.Namespaces, "jobs", "--ignore-not-found"]);
            await kubectl.TryAsync("delete", "picocustomer/acme", "--namespace", PicoRelease.Namespace, "--ignore-not-found");
            await pico.ClusterWithoutItAsync();
            await kubectl.TryAsync("delete", "secret/agents-tls", "configmap/pico-ca", "--namespace", PicoRelease.Namespace, "--ignore-not-found");
        }
    }

    [Fact]
    public void EveryCommandThatNeedsACluster_IsOnOneOfThesePages()
    {
        string[] tested = [.. Pages, .. NotHere.Keys, .. Remote.Page.Names];
        var elsewhere = DocumentedCommand.Pages.SelectMany(page => DocumentedCommand.Outside(page, tested)).Where(c => NeedsCluster().IsMatch(c.Text));
        var run = Pages.SelectMany(Commands).Select(c => c.Text).ToArray();

        Assert.Empty(elsewhere);
        Assert.Contains(run, text => text.StartsWith("kubectl logs job/", StringComparison.Ordinal));
        Assert.All(Left, left => Assert.Contains(Pages.SelectMany(DocumentedCommand.Of), c => Regex.IsMatch(c.Text, left.Pattern)));
    }

    private static IEnumerable<DocumentedCommand> Commands(string page) => page switch
    {
        LastPage or ClusteringPage => DocumentedCommand.Of(page).Where(c => NeedsCluster().IsMatch(c.Text)),
        _ => DocumentedCommand.Of(page).Where(c => !Left.Any(l => Regex.IsMatch(c.Text, l.Pattern))),
    };

    /// <summary>What this cluster has in the place of a name in DNS, a balancer, spare cores and a database's usual port.</summary>
    private static async Task<(string Shown, string Here)[]> FindStandInsAsync(Kubectl kubectl, int databasePort)
    {
        var node = (await kubectl.RunAsync("get", "nodes", "--output", """jsonpath={..addresses[?(@.type=="InternalIP")].address}""")).Split()[0];
        return
        [
            ("cpu: 500m", "cpu: 100m"),
            ("tcp://localhost:5432", $"tcp://localhost:{databasePort}"),
            ("wss://agents.example.com", $"wss://{node}:30443"),
            ("pico-agent agent ", "pico-agent agent --server-tls.server-name agents.example.com "),
        ];
    }

    private static async Task FollowAsync(Terminal terminal, string page, IEnumerable<DocumentedCommand> commands)
    {
        await terminal.SaveFilesAsync(page);
        foreach (var command in commands)
        {
            if (command.Kind is "forward" or "agent")
                await terminal.StartJob(command).WaitForLogAsync(command.Kind == "agent" ? "Registered " : "Forwarding from");
            else
                await RunAsync(terminal, command);
        }
    }

    private static async Task RunAsync(Terminal terminal, DocumentedCommand command)
    {
        var output = await terminal.RunAsync(command);
        // Servers and agents take a moment to tell each other, less than a reader.
        var start = TimeProvider.System.GetTimestamp();
        while (OnlyReads().IsMatch(command.Text) && !Gives(command, output) && TimeProvider.System.GetElapsedTime(start) < Patience)
            output = await terminal.RunAsync(command);

        Assert.True(Gives(command, output), $"{command.Where}: {command.Text}\n{output}\nThe page shows:\n{string.Join('\n', command.Shown)}");
        if (command.Text.StartsWith("kubectl logs job/", StringComparison.Ordinal))
            Assert.Contains("PostgreSQL ", output, StringComparison.Ordinal);
    }

    /// <summary>True if the output has what the page shows. There, an ellipsis stands for any text, and columns may have any width.</summary>
    internal static bool Gives(DocumentedCommand command, string output) => command.Shown.All(line =>
    {
        var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Regex.Escape);
        return Regex.IsMatch(output, string.Join(" +", words).Replace("…", ".*", StringComparison.Ordinal));
    });

    [GeneratedRegex("^(kubectl|helm) ")]
    private static partial Regex NeedsCluster();

    [GeneratedRegex(@"^(curl|pico status|kubectl -n \S+ get)\b")]
    private static partial Regex OnlyReads();
}

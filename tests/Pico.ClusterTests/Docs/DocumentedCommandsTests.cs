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
    private const string FirstPage = "docs/getting-started.md";
    private const string CustomerPage = "docs/remote-services.md";
    private const string LastPage = "docs/observability.md";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    /// <summary>Their examples need the samples of the first page, so they run before that page cleans up.</summary>
    private static readonly string[] SamplePages = ["docs/picoendpoint.md", "docs/clustering.md"];

    /// <summary>In this order: each page builds on what the one before has left.</summary>
    private static readonly string[] ProductionPages = ["docs/kubernetes.md", CustomerPage, LastPage];

    private static readonly string[] Pages = [FirstPage, .. SamplePages, .. ProductionPages];

    /// <summary>Pages whose commands are not run here, beside those of <see cref="Remote.Page"/>.</summary>
    private static readonly Dictionary<string, string> NotHere = new()
    {
        ["README.md"] = "begins with a new installation: QuickStartTests",
        ["docs/install.md"] = "needs the files of a release: PackagedChartTests",
        ["docs/upgrade.md"] = "follows the other guides: GuideValuesTests",
        ["docs/sidecars.md"] = "restarts the workloads of all namespaces: RestartCommandTests",
        ["docs/teams.md"] = "needs users who may only edit their namespace: TeamsGuideTests",
        ["docs/backup.md"] = "needs a release with customers: RestoreTests",
        ["docs/sign-up.md"] = "needs the sample and a browser: SignUpTests",
        ["docs/public-url.md"] = "begins with a new installation: PublicUrlTests",
        ["docs/workload-clusters.md"] = "needs two clusters: WorkloadClusterTests",
        ["docs/reach-clusters.md"] = "needs two clusters: ReachTests",
        ["docs/rotation.md"] = "needs two clusters: RotationTests",
        ["docs/ingress.md"] = "needs an ingress controller: IngressGuideTests",
        ["docs/runbook.md"] = "needs a customer: CustomerConditionsTests",
        ["docs/door.md"] = "needs a customer: RemoteServiceTests",
        ["docs/security.md"] = "creates the Secret that other guides need: PublicUrlTests and SignUpTests",
    };

    /// <summary>Commands that are not run here, by how they begin.</summary>
    private static readonly (string Pattern, string Why)[] Left =
    [
        ("^(make|kind) ", "builds the images again, and loads them: CloneTests of Pico.IntegrationTests"),
        ("pico-upstream-certificate", "needs cert-manager"),
        ("configmap search-ca", "needs a Service with a private CA: PrivateCaTests"),
    ];

    [Fact]
    public async Task EveryCommand_FromTheChartToAJobThatQueriesACustomer_WorksAsItIsWritten()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await using var database = await PostgresService.StartAsync();
        await using var terminal = await Terminal.OpenAsync(pico, await FindStandInsAsync(kubectl, database.Port));
        var setUp = Commands(FirstPage).TakeWhile(c => !c.Text.StartsWith("kubectl delete ", StringComparison.Ordinal)).ToArray();
        try
        {
            await FollowAsync(terminal, FirstPage, setUp);
            foreach (var page in SamplePages)
                await FollowAsync(terminal, page, Commands(page));
            await FollowAsync(terminal, FirstPage, Commands(FirstPage).Skip(setUp.Length));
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
        var elsewhere = DocumentedCommand.Pages.Except([.. Pages, .. NotHere.Keys, .. Remote.Page.Names])
            .SelectMany(DocumentedCommand.Of).Where(c => NeedsCluster().IsMatch(c.Text));
        var run = Pages.SelectMany(Commands).Select(c => c.Text).ToArray();

        Assert.Empty(elsewhere);
        Assert.Contains(run, text => text.StartsWith("kubectl logs job/", StringComparison.Ordinal));
        Assert.All(Left, left => Assert.Contains(Pages.SelectMany(DocumentedCommand.Of), c => Regex.IsMatch(c.Text, left.Pattern)));
    }

    private static IEnumerable<DocumentedCommand> Commands(string page) => page switch
    {
        // RemoteServiceTests run the rest of that page, which begins with a second invitation.
        CustomerPage => DocumentedCommand.Of(page).TakeWhile((c, index) => index == 0 || !c.Text.StartsWith("pico invite", StringComparison.Ordinal)),
        LastPage or "docs/clustering.md" => DocumentedCommand.Of(page).Where(c => NeedsCluster().IsMatch(c.Text)),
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

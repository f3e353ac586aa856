using System.Text.RegularExpressions;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;
using Pico.IntegrationTests.Fixtures;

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
    private const string CustomerPage = "docs/remote-services.md";
    private const string LastPage = "docs/observability.md";

    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(6);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>In this order: each page builds on what the one before has left.</summary>
    private static readonly string[] Pages = ["docs/getting-started.md", "docs/kubernetes.md", CustomerPage, LastPage];

    /// <summary>Pages whose commands are not run here, beside those of <see cref="Remote.Page"/>.</summary>
    private static readonly Dictionary<string, string> NotHere = new()
    {
        ["README.md"] = "repeats commands of the other pages",
        ["docs/install.md"] = "needs the files of a release: PackagedChartTests",
        ["docs/upgrade.md"] = "needs the files of two releases: UpgradeTests",
        ["docs/sign-up.md"] = "needs the sample and a browser: SignUpTests",
        ["docs/public-url.md"] = "begins with a new installation: PublicUrlTests",
        ["docs/runbook.md"] = "needs a customer: CustomerConditionsTests",
        ["docs/door.md"] = "creates the same Secret as sign-up.md",
    };

    /// <summary>Commands that are not run here, by how they begin.</summary>
    private static readonly (string Pattern, string Why)[] Left =
    [
        ("^(make|cd|export|kind) ", "builds the images again, and loads them: CloneTests of Pico.IntegrationTests"),
        ("saved-", "needs a release with customers: RestoreTests"),
        ("pico-upstream-certificate", "needs cert-manager"),
    ];

    [Fact]
    public async Task EveryCommand_FromTheChartToAJobThatQueriesACustomer_WorksAsItIsWritten()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        using var folder = new TempFolder();
        await using var database = await PostgresService.StartAsync();
        var standIns = await FindStandInsAsync(kubectl, database.Port);
        var environment = new Dictionary<string, string>(kubectl.Environment)
        {
            ["PATH"] = ProgramFolder.Fill(folder.File("programs")),
            ["VERSION"] = Images.Version,
        };
        var chart = Path.Combine(Repository.Root, "charts", "pico");
        (await pico.HelmAsync("package", chart, "--version", Images.Version, "--destination", folder.Path)).Succeeded();
        var staying = new List<BackgroundProcess>();
        try
        {
            foreach (var page in Pages)
            {
                foreach (var (name, text) in DocumentedCommand.FilesOf(page))
                    folder.Write(name, Localize(text));
                foreach (var command in Commands(page))
                {
                    var said = await RunAsync(command with { Text = Localize(command.Text) }, folder, environment, staying);
                    if (command.Text.StartsWith("kubectl logs job/", StringComparison.Ordinal))
                        Assert.Contains("PostgreSQL ", said, StringComparison.Ordinal);
                }

                await EndAsync(staying);
            }
        }
        finally
        {
            await EndAsync(staying);
            await kubectl.TryAsync("delete", "namespace", "shop", "jobs", "--ignore-not-found", "--wait=false");
            await kubectl.TryAsync("delete", "picocustomer/acme", "--namespace", PicoRelease.Namespace, "--ignore-not-found");
            await pico.ClusterWithoutItAsync();
            await kubectl.TryAsync("delete", "secret/agents-tls", "configmap/pico-ca", "--namespace", PicoRelease.Namespace, "--ignore-not-found");
        }

        string Localize(string text) => standIns.Aggregate(text, (result, standIn) => result.Replace(standIn.Shown, standIn.Here, StringComparison.Ordinal));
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
        Assert.All(DocumentedCommand.Of("README.md").Where(c => c.Text.Contains("kubectl ", StringComparison.Ordinal) || NeedsCluster().IsMatch(c.Text)),
            c => Assert.Contains(c.Text.Split('#')[0].TrimEnd(), run));
    }

    private static IEnumerable<DocumentedCommand> Commands(string page) => page switch
    {
        // RemoteServiceTests run the rest of that page, which begins with a second invitation.
        CustomerPage => DocumentedCommand.Of(page).TakeWhile((c, index) => index == 0 || !c.Text.StartsWith("pico invite", StringComparison.Ordinal)),
        LastPage => DocumentedCommand.Of(page).Where(c => NeedsCluster().IsMatch(c.Text)),
        _ => DocumentedCommand.Of(page).Where(c => !Left.Any(l => Regex.IsMatch(c.Text, l.Pattern))),
    };

    /// <summary>What this cluster has in the place of public images, a name in DNS, a balancer, spare cores and a database's usual port.</summary>
    private static async Task<(string Shown, string Here)[]> FindStandInsAsync(Kubectl kubectl, int databasePort)
    {
        var node = (await kubectl.RunAsync("get", "nodes", "--output", """jsonpath={..addresses[?(@.type=="InternalIP")].address}""")).Split()[0];
        var images = string.Join(' ', Images.ChartValues.Select(value => $"--set {value}"));
        return
        [
            ("nginxinc/nginx-unprivileged", Images.Service),
            ("postgres:17", Images.Clients),
            ("helm install ", $"helm install {images} "),
            ("helm upgrade ", $"helm upgrade {images} "),
            ("cpu: 500m", "cpu: 100m"),
            ("tcp://localhost:5432", $"tcp://localhost:{databasePort}"),
            ("wss://agents.example.com", $"wss://{node}:30443"),
            ("pico-agent agent ", "pico-agent agent --server-tls.server-name agents.example.com "),
        ];
    }

    private static async Task EndAsync(List<BackgroundProcess> staying)
    {
        foreach (var process in staying)
            await process.DisposeAsync();
        staying.Clear();
    }

    private static async Task<string> RunAsync(
        DocumentedCommand command, TempFolder folder, Dictionary<string, string> environment, List<BackgroundProcess> staying)
    {
        if (command.Kind is "forward" or "agent")
        {
            var process = BackgroundProcess.Start(Tool.Bash.Require(), ["-c", $"cd {folder.Path} && exec {command.Text.TrimEnd(' ', '&')}"], environment);
            staying.Add(process);
            var sign = command.Kind == "agent" ? "Registered " : "Forwarding from";
            await process.WaitUntilAsync($"{command.Where} says '{sign}'", () => process.Log.Contains(sign, StringComparison.Ordinal));
            return process.Log;
        }

        var run = new Command(Tool.Bash, "-o", "pipefail", "-c", command.Text) { Environment = environment, WorkingDirectory = folder.Path, Timeout = Longest };
        var result = await run.RunAsync();
        // Servers and agents take a moment to tell each other, less than a reader.
        var start = TimeProvider.System.GetTimestamp();
        while (IsRequest(command) && !Gives(command, result.Text) && TimeProvider.System.GetElapsedTime(start) < Patience)
            result = await run.RunAsync();

        var what = $"{command.Where}: {command.Text}: exit code {result.ExitCode}\n{result.Error}{result.Text}";
        TestContext.Current.SendDiagnosticMessage(what);
        Assert.True(result.ExitCode == 0 && Gives(command, result.Text), $"{what}\nThe page shows:\n{string.Join('\n', command.Shown)}");
        return result.Text;
    }

    private static bool IsRequest(DocumentedCommand command) => command.Text.StartsWith("curl", StringComparison.Ordinal);

    private static bool Gives(DocumentedCommand command, string text) =>
        command.Shown.Where(l => l != "…" && (IsRequest(command) || Outcome().IsMatch(l))).All(l => text.Contains(l, StringComparison.Ordinal));

    [GeneratedRegex("^(kubectl|helm) ")]
    private static partial Regex NeedsCluster();

    [GeneratedRegex("(created|patched|exposed|deleted|uninstalled|condition met|successfully rolled out)$")]
    private static partial Regex Outcome();
}

using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Docs;

/// <summary>The commands for a public URL work as they are written, on a new installation. This machine is the laptop.</summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
public sealed class PublicUrlTests(PicoRelease pico)
{
    private const string Guide = "docs/publish.md#terminate-tls-at-the-servers";
    private const string ProductionPage = "docs/production.md";

    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(6);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public Task EveryCommand_FromTheChartToAWebhook_WorksAsItIsWritten() => FollowGuideAsync(isLastRelease: false);

    [Fact]
    public Task Installation_OfTheLastRelease_UpgradesWithTheSameValues_AndLosesNoRequest() => FollowGuideAsync(isLastRelease: true);

    private async Task FollowGuideAsync(bool isLastRelease)
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await DeleteLeftoversAsync(kubectl);
        await (isLastRelease ? pico.InstallReleasedAsync() : pico.InstallAsync());
        using var folder = new TempFolder();
        foreach (var (name, text) in DocumentedCommand.FilesOf(Guide))
            folder.Write(name, text);
        folder.Write("values.yaml", Remote.Page.Yaml(ProductionPage, "values.yaml").Replace("cpu: 500m", "cpu: 100m", StringComparison.Ordinal));
        // The guide's own upgrade applies values.yaml too, so that of the production page is left out.
        var certificates = DocumentedCommand.Of(ProductionPage).TakeWhile(c => !c.Text.StartsWith("helm ", StringComparison.Ordinal));
        var environment = new Dictionary<string, string>(kubectl.Environment) { ["PATH"] = ProgramFolder.Fill(folder.File("programs")) };
        (string Shown, string Here)[] standIns = isLastRelease ? [await GuideUpgrade.UseLastReleaseAsync(folder), .. FindStandIns()] : FindStandIns();
        var exports = "";
        var answers = new List<string>();
        var staying = new List<BackgroundProcess>();
        try
        {
            DocumentedCommand[] commands =
                [.. certificates, .. Remote.Page.ClientKeyCommands, .. Remote.Page.TestTokenCommands, .. DocumentedCommand.Of(Guide)];
            foreach (var command in commands)
            {
                var text = standIns.Aggregate(command.Text, (result, standIn) => result.Replace(standIn.Shown, standIn.Here, StringComparison.Ordinal));
                if (text.StartsWith("export ", StringComparison.Ordinal))
                    exports = await RunAsync($"{text}; declare -p no_proxy NODE") + "\n"; // each command has a shell of its own
                else if (text.EndsWith('&'))
                    staying.Add(BackgroundProcess.Start(Tool.Bash.Require(), ["-c", $"{exports}cd {folder.Path} && exec {text.TrimEnd('&')}"], environment));
                else if (command.Shown is [var status])
                    answers.Add(await AskAsync(text, status));
                else
                    await RunAsync(text);
            }

            Assert.Equal(["200", "401", "200"], answers);
            if (isLastRelease)
                await GuideUpgrade.AssertLosslessAsync(pico, Guide, servers: 3, command => RunAsync(command.Text));
        }
        finally
        {
            foreach (var process in staying)
            {
                TestContext.Current.SendDiagnosticMessage(process.Log);
                await process.DisposeAsync();
            }

            await kubectl.TryAsync("delete", "picocustomer/laptop", "--namespace", PicoRelease.Namespace, "--ignore-not-found");
            await pico.ClusterWithoutItAsync();
            await DeleteLeftoversAsync(kubectl);
        }

        Task<CommandResult> TryAsync(string text) => new Command(Tool.Bash, "-o", "pipefail", "-c", exports + text)
        {
            Environment = environment,
            WorkingDirectory = folder.Path,
            Timeout = Longest,
        }.RunAsync();

        async Task<string> RunAsync(string text) => (await TryAsync(text)).Succeeded().Text;

        // Servers and agents take a moment to tell each other, less than a reader.
        async Task<string> AskAsync(string text, string status)
        {
            var start = TimeProvider.System.GetTimestamp();
            var result = await TryAsync(text);
            while (result.Text.Trim() != status && TimeProvider.System.GetElapsedTime(start) < Patience)
                result = await TryAsync(text);
            var answer = result.Succeeded().Text.Trim();
            Assert.True(answer == status, $"{text} prints {answer}, but the page shows {status}.");
            return answer;
        }
    }

    /// <summary>What this machine has in the place of the packaged chart and two fixed ports.</summary>
    private static (string Shown, string Here)[] FindStandIns()
    {
        var (hooks, app) = (Ports.Free(), Ports.Free());
        var images = string.Join(' ', Images.ChartValues.Select(value => $"--set {value}"));
        return
        [
            ("pico-$VERSION.tgz", $"{Path.Combine(Repository.Root, "charts", "pico")} {images}"),
            // In this order, since a free port can begin with 3000.
            ("localhost:3000", $"localhost:{app}"),
            ("hello.py 3000", $"hello.py {app}"),
            ("localhost:4000", $"localhost:{hooks}"),
            ("hello.py 4000", $"hello.py {hooks}"),
        ];
    }

    private static Task<CommandResult> DeleteLeftoversAsync(Kubectl kubectl) => kubectl.TryAsync(
        "delete", "secret/agents-tls", "secret/wildcard", "secret/pico-clients", "secret/pico-test", "configmap/pico-ca",
        "--namespace", PicoRelease.Namespace, "--ignore-not-found");
}

using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;

namespace Pico.ClusterTests.Docs;

/// <summary>
/// The README's commands, and those of the sample customer, work with the images of <c>make trial</c> when they are pasted:
/// the test neither waits between those of one section, nor repeats any.
/// The samples are applied unchanged. Nodes that cannot pull their public images need those of <c>tests/images stand-ins</c>.
/// </summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
public sealed class QuickStartTests(PicoRelease pico)
{
    /// <summary>The namespaces that the samples create.</summary>
    internal static readonly string[] Namespaces = ["demo-shop", "demo-customer", "demo-vendor"];

    /// <summary>Takes the README's picture, if PICO_TEST_PICTURES names its folder. As root, Chromium starts only without its sandbox.</summary>
    private static readonly string Screenshot =
        "chromium-headless-shell --disable-background-networking --hide-scrollbars --window-size=1200,560 --timeout=8000"
        + (Environment.IsPrivilegedProcess ? " --no-sandbox" : "");

    /// <summary>What <c>tests/images trial</c> has kept of <c>make trial</c>.</summary>
    private static readonly string Trial = Path.Combine(Repository.Root, "artifacts", "test-images", "trial");

    /// <summary>The commands after those that build and load the images.</summary>
    private static List<DocumentedCommand> Expose =>
        [.. DocumentedCommand.Of("README.md#quick-start").SkipWhile(command => !command.Text.StartsWith("helm ", StringComparison.Ordinal))];

    /// <summary>The chart keeps its default values, unless the cluster pulls the images from a registry.</summary>
    private static (string Shown, string Here)[] StandIns => Images.Registry.Length == 0
        ? []
        : [("helm install ", $"helm install --set images.registry={Images.Registry} "), ($"pico-agent:{Images.ChartVersion}-trial", Images.TrialAgent)];

    [Fact]
    public void QuickStart_TakesFiveCommands_FromTheImagesToAResponse() => Assert.InRange(Expose.Count, 1, 5);

    [Fact]
    public async Task QuickStart_FromTheChartToTheCleanUp_WorksAsItIsWritten()
    {
        Assert.True(Directory.Exists(Trial), "The trial's images are missing: run `make test-images` first.");
        var kubectl = await pico.ClusterWithoutItAsync();
        await using var terminal = await Terminal.OpenAsync(pico, StandIns);
        try
        {
            await terminal.RunAsync(new("README.md", 0, $"ln -s '{Trial}' artifacts/trial"));
            Assert.Contains("Hello from orders-", await PasteAsync(terminal, Expose), StringComparison.Ordinal);

            var images = await kubectl.RunAsync("get", "pods", "--namespace", PicoRelease.Namespace, "--output", "jsonpath={..spec.containers[*].image}");
            Assert.All(images.Split(), image => Assert.EndsWith("-trial", image, StringComparison.Ordinal));

            // The README gives these two steps in its text.
            var request = Expose[^1];
            var shipping = await terminal.RunAsync(request with { Text = request.Text.Replace("orders", "shipping", StringComparison.Ordinal) });
            Assert.Contains("Hello from shipping-", shipping, StringComparison.Ordinal);
            var page = await terminal.RunAsync(request with { Text = "curl --fail -H 'Accept: text/html' http://localhost:8003/" });
            Assert.Contains("<title>Pico", page, StringComparison.Ordinal);
            if (Environment.GetEnvironmentVariable("PICO_TEST_PICTURES") is { } pictures)
                await terminal.RunAsync(request with { Text = $"{Screenshot} --screenshot='{pictures}/status-quick-start.png' http://localhost:8003/" });

            var query = await PasteAsync(terminal, DocumentedCommand.Of("docs/connect-a-customer.md#try-it-with-a-sample-customer"));
            Assert.Contains("has no TLS", query, StringComparison.Ordinal);
            Assert.Contains("PostgreSQL ", query, StringComparison.Ordinal);

            await PasteAsync(terminal, DocumentedCommand.Of("README.md#next-steps"));
            Assert.Empty(await kubectl.RunAsync(["get", "namespace", .. Namespaces, "--ignore-not-found"]));
            Assert.Empty(await kubectl.RunAsync("get", "picocustomer/acme", "--namespace", PicoRelease.Namespace, "--ignore-not-found"));
        }
        finally
        {
            await kubectl.TryAsync(["delete", "namespace", .. Namespaces, "--ignore-not-found"]);
            await kubectl.TryAsync("delete", "picocustomer/acme", "--namespace", PicoRelease.Namespace, "--ignore-not-found");
            await pico.ClusterWithoutItAsync();
        }
    }

    private static async Task<string> PasteAsync(Terminal terminal, List<DocumentedCommand> commands)
    {
        var outputs = new List<string>();
        foreach (var command in commands)
        {
            if (command.Text.EndsWith('&'))
                terminal.StartJob(command);
            else
                outputs.Add(await terminal.RunAsync(command));
        }

        return string.Concat(outputs);
    }
}

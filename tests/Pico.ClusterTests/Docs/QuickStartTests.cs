using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;

namespace Pico.ClusterTests.Docs;

/// <summary>
/// The README's commands work when they are pasted: the test neither waits between those of one section, nor repeats any.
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

    private static readonly List<DocumentedCommand> Readme = DocumentedCommand.Of("README.md");

    private static List<DocumentedCommand> Expose => Between("helm install ", "x-pico-endpoint: orders");

    private static List<DocumentedCommand> Query => Between("customer.yaml", " logs ");

    private static List<DocumentedCommand> CleanUp => Between("kubectl delete ", "helm uninstall ");

    [Fact]
    public void QuickStart_TakesFiveCommandsToAResponse_AndFiveMoreToAQuery()
    {
        Assert.InRange(Expose.Count, 1, 5);
        Assert.InRange(Query.Count, 1, 5);
        Assert.Equal(Between("helm install ", "helm uninstall "), Expose.Concat(Query).Concat(CleanUp));
    }

    [Fact]
    public async Task QuickStart_FromTheChartToTheCleanUp_WorksAsItIsWritten()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await using var terminal = await Terminal.OpenAsync(pico);
        try
        {
            await terminal.RunAsync(Readme[IndexOf("export PATH=")]);
            Assert.Contains("Hello from orders-", await PasteAsync(terminal, Expose), StringComparison.Ordinal);

            // The README gives these two steps in its text.
            var request = Expose[^1];
            var shipping = await terminal.RunAsync(request with { Text = request.Text.Replace("orders", "shipping", StringComparison.Ordinal) });
            Assert.Contains("Hello from shipping-", shipping, StringComparison.Ordinal);
            var page = await terminal.RunAsync(request with { Text = "curl --fail -H 'Accept: text/html' http://localhost:8003/" });
            Assert.Contains("<title>Pico", page, StringComparison.Ordinal);
            if (Environment.GetEnvironmentVariable("PICO_TEST_PICTURES") is { } pictures)
                await terminal.RunAsync(request with { Text = $"{Screenshot} --screenshot='{pictures}/status-quick-start.png' http://localhost:8003/" });

            var query = await PasteAsync(terminal, Query);
            Assert.Contains("has no TLS", query, StringComparison.Ordinal);
            Assert.Contains("PostgreSQL ", query, StringComparison.Ordinal);

            await PasteAsync(terminal, CleanUp);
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

    private static List<DocumentedCommand> Between(string first, string last) => Readme[IndexOf(first)..(IndexOf(last) + 1)];

    private static int IndexOf(string text) => Readme.IndexOf(Assert.Single(Readme, command => command.Text.Contains(text, StringComparison.Ordinal)));
}

using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;

namespace Pico.ClusterTests.Docs;

/// <summary>No upgrade that the manual prints loses a value that an earlier step has set. Only Helm's commands run, and a quota keeps all pods away.</summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
public sealed partial class GuideValuesTests(PicoRelease pico)
{
    private const string Home = PicoRelease.Namespace;
    private const string FirstPage = "docs/install.md#install-with-helm";
    private const string ProductionPage = "docs/production.md";
    private const string PublishPage = "docs/publish.md";
    private const string IngressPage = $"{PublishPage}#use-an-ingress-or-gateway";
    private const string PublicPage = $"{PublishPage}#terminate-tls-at-the-servers";
    private const string WorkloadPage = "docs/workload-clusters.md";
    private const string PolicyPage = $"{ProductionPage}#network-policies";
    private const string UpgradePage = "docs/upgrade.md#upgrade-pico";
    private const string RotationPage = "docs/revoke-and-rotate.md";

    /// <summary>Each value that a step has set so far, by its path.</summary>
    private readonly Dictionary<string, string> _expected = [];

    [Theory]
    [InlineData(IngressPage)]
    [InlineData(PublicPage)]
    public Task Servers_KeepEveryValue_FromTheInstallationToANewVersion(string publishingPage) => WithoutPodsAsync(async terminal =>
    {
        await FollowAsync(terminal, ProductionPage);
        await AddAsync(terminal, PolicyPage, "egress.yaml", "servers.args");
        await FollowAsync(terminal, publishingPage);
        await AddAsync(terminal, RotationPage, "revoked.yaml", "servers.args");
        await FollowAsync(terminal, UpgradePage);

        Assert.Equal("\"pico-clients\"", _expected["auth.clients.keysSecret"]);
        Assert.Equal("\"agents-tls\"", _expected["server.tls.upstreamSecret"]);

        // A line that the reader deletes must not stay in force.
        await terminal.RunAsync(new(UpgradePage, 0, "sed -i /open-endpoints/d *.yaml"));
        Assert.True(_expected.Remove("server.config.proxy.open-endpoints"));
        await FollowAsync(terminal, UpgradePage);

        // A reader who has lost the list and its files makes them again.
        await terminal.RunAsync(new(UpgradePage, 0, "rm servers.args *.yaml"));
        await terminal.RunAsync(FindRecovery(ProductionPage));
        await AddAsync(terminal, PolicyPage, "egress.yaml", "servers.args");
        await FollowAsync(terminal, UpgradePage);
    });

    [Fact]
    public Task WorkloadCluster_KeepsEveryValue_WhenItsAgentsAreUpdated() => WithoutPodsAsync(async terminal =>
    {
        await UninstallAsync();
        await terminal.RunAsync(new(WorkloadPage, 0, "export WORKLOAD=edge"));
        await terminal.RunAsync(new(WorkloadPage, 0, "printf certificate > ca.pem"));
        _expected["clusterName"] = "\"edge\"";
        _expected["injector.agent.config.server-tls.ca"] = "\"certificate\"";
        await FollowAsync(terminal, WorkloadPage);

        foreach (var (page, file) in ((string, string)[])[(WorkloadPage, "single.yaml"), (PolicyPage, "egress.yaml"), (WorkloadPage, "proxy.yaml")])
        {
            await AddAsync(terminal, page, file, "$WORKLOAD.args");
            await FollowAsync(terminal, RotationPage);
        }

        Assert.Equal("\"system-cluster-critical\"", _expected["injector.agent.priorityClassName"]);

        // A reader who has lost the list and its files makes them again.
        await terminal.RunAsync(new(RotationPage, 0, "rm $WORKLOAD.args *.yaml ca.pem"));
        await terminal.RunAsync(FindRecovery(RotationPage));
        await AddAsync(terminal, WorkloadPage, "proxy.yaml", "$WORKLOAD.args");
        await FollowAsync(terminal, RotationPage);
    });

    [Fact]
    public void EveryPrintedUpgrade_IsOnOneOfThesePages_AndReusesNoValues()
    {
        var upgrades = DocumentedCommand.Pages.SelectMany(DocumentedCommand.Of).Where(command => Upgrade().IsMatch(command.Text)).ToList();

        Assert.Equal([ProductionPage, PublishPage, RotationPage, ManualPage.FileOf(UpgradePage)], upgrades.Select(command => command.Page).Distinct());
        Assert.All(upgrades, command => Assert.DoesNotContain("reuse", command.Text, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(ProductionPage)]
    [InlineData(IngressPage)]
    [InlineData(PublicPage)]
    public void Page_ThatAddsToTheListOfValues_FirstRestoresALostOne(string page)
    {
        var first = DocumentedCommand.Of(page).First(command => command.Text.Contains("servers.args", StringComparison.Ordinal));

        Assert.Equal(FindRecovery(ProductionPage).Text, first.Text);
    }

    private static DocumentedCommand FindRecovery(string page) =>
        DocumentedCommand.Of(page).Last(command => command.Text.Contains(" get values ", StringComparison.Ordinal));

    private static IEnumerable<(string Path, string Value)> Flatten(JsonNode? node, string path = "") => node is JsonObject values
        ? values.SelectMany(member => Flatten(member.Value, $"{path}.{member.Key}"))
        : [(path.TrimStart('.'), Canonical(node))];

    // Helm sorts the keys of the mappings in a list.
    private static string Canonical(JsonNode? node) => node switch
    {
        JsonArray items => $"[{string.Join(',', items.Select(Canonical))}]",
        JsonObject members => $"{{{string.Join(',', members.Select(member => $"{member.Key}:{Canonical(member.Value)}").Order(StringComparer.Ordinal))}}}",
        _ => node?.ToJsonString() ?? "null",
    };

    [GeneratedRegex("^helm .*upgrade ")]
    private static partial Regex Upgrade();

    [GeneratedRegex("^helm .*(?<!un)(install|upgrade) ")]
    private static partial Regex InstallOrUpgrade();

    private async Task WithoutPodsAsync(Func<Terminal, Task> follow)
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await kubectl.TryAsync("create", "namespace", Home);
        await kubectl.RunAsync("create", "quota", "no-pods", "--hard=pods=0", "--namespace", Home);
        try
        {
            // The one cluster also plays the workload cluster.
            await using var terminal = await Terminal.OpenAsync(
                pico, (" --wait", ""), ("--kube-context $WORKLOAD ", ""), ("--kubeconfig clusters/$WORKLOAD/config ", ""));
            await FollowAsync(terminal, FirstPage);
            foreach (var command in Terminal.ToWorkingDirectory)
                await terminal.RunAsync(command);
            await follow(terminal);
        }
        finally
        {
            await UninstallAsync();
            await kubectl.RunAsync("delete", "quota/no-pods", "--namespace", Home);
        }
    }

    private async Task UninstallAsync() =>
        (await pico.HelmAsync("uninstall", PicoRelease.Name, "--namespace", Home, "--no-hooks", "--ignore-not-found")).Succeeded();

    private async Task FollowAsync(Terminal terminal, string page)
    {
        await terminal.SaveFilesAsync(page);
        foreach (var command in DocumentedCommand.Of(page))
        {
            if (InstallOrUpgrade().IsMatch(command.Text))
            {
                Assert.DoesNotContain("This upgrade removes", await terminal.RunAsync(command), StringComparison.Ordinal);
                await AssertValuesAsync();
            }
            else if (command.Text.EndsWith(".args", StringComparison.Ordinal))
            {
                await terminal.RunAsync(command);
                Expect(page, command.Text.Split(' ').Single(word => word.EndsWith(".yaml", StringComparison.Ordinal)));
            }
        }
    }

    // As the section "Change values" says.
    private async Task AddAsync(Terminal terminal, string page, string file, string list)
    {
        await terminal.SaveFilesAsync(page);
        await terminal.RunAsync(new(page, 0, $"echo --values {file} >> {list}"));
        Expect(page, file);
    }

    private void Expect(string page, string file)
    {
        foreach (var (path, value) in Flatten(Rendering.Parse(Remote.Page.Yaml(page, file)).Objects[0].Json))
            _expected[path] = value;
    }

    private async Task AssertValuesAsync()
    {
        var values = (await pico.HelmAsync("get", "values", PicoRelease.Name, "--namespace", Home, "--output", "json")).Succeeded().Text;
        var actual = Flatten(JsonNode.Parse(values) ?? new JsonObject()).Select(value => $"{value.Path}={value.Value}");
        Assert.Equal(_expected.Select(value => $"{value.Key}={value.Value}").Order(StringComparer.Ordinal), actual.Order(StringComparer.Ordinal));
    }
}

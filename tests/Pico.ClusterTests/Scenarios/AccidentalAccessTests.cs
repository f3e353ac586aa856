using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Neither a blank field nor the order of an upgrade's steps opens access.</summary>
public sealed class AccidentalAccessTests(PicoRelease pico)
{
    private const string Tokens = "server.config.proxy.auth.jwks-url=https://example.com/keys";
    private const string Consent = "server.config.proxy.allow-unauthenticated-from={0.0.0.0/0}";
    private const string NodePort = "server.services.proxy.type=NodePort";
    private const string Ingress = "ingress.proxy.enabled=true,ingress.proxy.hosts={web.localhost}";
    private const string Open = "server.log.level=info";

    [Theory]
    [InlineData("PicoEndpoint", "endpointId: a, selector: {matchLabels: {app: a}}, port: 80, ACCESS")]
    [InlineData("PicoCustomer", "endpoints: [{name: web, ACCESS}]")]
    public async Task BlankAccess_IsRefusedUnderClientSideApply_ButAccessCanBeRemoved(string kind, string spec)
    {
        await using var scene = await pico.CreateNamespaceAsync();

        var created = await ApplyAsync("access: null");
        (await ApplyAsync("access: {basic: true}")).Succeeded();
        var blanked = await ApplyAsync("access: null");
        var removed = await ApplyAsync("protocol: HTTP");

        Assert.All([created, blanked], refusal => Assert.Matches("access is blank|access: Unsupported value", refusal.Error));
        Assert.DoesNotContain("access", removed.Succeeded().Text, StringComparison.Ordinal);

        Task<CommandResult> ApplyAsync(string access) => pico.Kubectl.TryApplyAsync(
            scene.Name,
            $"apiVersion: pico.dev/v1alpha1\nkind: {kind}\nmetadata: {{name: a}}\nspec: {{ {spec.Replace("ACCESS", access, StringComparison.Ordinal)} }}",
            "--output=jsonpath={.spec}");
    }

    [Fact]
    public async Task Backup_OfAResourceThatWasAppliedWithBlankAccess_IsRestored()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        using var folder = new TempFolder();

        (await pico.Kubectl.TryCreateAsync(scene.Name, Saved("by-kubectl"))).Succeeded();

        // Like a backup tool, this names no field manager.
        var path = $"/apis/pico.dev/v1alpha1/namespaces/{scene.Name}/picoendpoints";
        await File.WriteAllTextAsync(folder.File("saved.json"), Saved("by-tool"));
        (await pico.Kubectl.TryAsync("create", "--raw", path, "--filename", folder.File("saved.json"))).Succeeded();

        string Saved(string name) => $$"""
            {
              "apiVersion": "pico.dev/v1alpha1", "kind": "PicoEndpoint",
              "metadata": {"name": "{{name}}", "annotations": {"kubectl.kubernetes.io/last-applied-configuration": "{\"spec\":{\"access\":null} }"} },
              "spec": {"endpointId": "{{scene.Endpoint(name)}}", "selector": {"matchLabels": {"app": "a"} }, "port": 80}
            }
            """;
    }

    [Theory]
    [InlineData(false, Open, NodePort, true)]
    [InlineData(false, Open, Ingress, true)]
    [InlineData(true, Open, NodePort, true)]
    [InlineData(true, $"{NodePort},{Consent}", NodePort, false)]
    [InlineData(true, Tokens, Ingress, false)]
    [InlineData(false, Open, NodePort, false, Consent)]
    [InlineData(true, Open, Ingress, false, Consent)]
    public async Task Upgrade_ThatPublishes_ExcludesOldServers_OnlyIfTheyAreOpenAndTheNewOnesAreNot(
        bool isFromLastRelease, string before, string publishing, bool excludesOld, string access = Tokens)
    {
        using var folder = new TempFolder();
        await pico.ClusterAsync();
        await using var scene = await TestNamespace.CreateAsync(pico);
        await using var release = new SmallRelease(scene) { Chart = isFromLastRelease ? await Helm.ExportReleasedAsync(folder) : Helm.Chart };
        (await release.UpgradeAsync([.. SmallRelease.NoPods, before])).Succeeded();
        var old = await ReadLabelsAsync();
        release.Chart = Helm.Chart;

        // The second upgrade may come before the servers have rolled.
        for (var upgrade = 0; upgrade < 2; upgrade++)
        {
            (await release.UpgradeAsync([.. SmallRelease.NoPods, access, publishing])).Succeeded();

            var selector = KubeObject.Text((await scene.Kubectl.FindAsync(scene.Name, "service/pico-proxy"))!["spec"]!["selector"]);
            Assert.Equal((!excludesOld, true), (KubeObject.Selects(selector, old), KubeObject.Selects(selector, await ReadLabelsAsync())));
        }

        async Task<IReadOnlyDictionary<string, string>> ReadLabelsAsync() =>
            KubeObject.Text((await scene.Kubectl.FindAsync(scene.Name, "deployment/pico-server"))!["spec"]!["template"]!["metadata"]!["labels"]);
    }
}

using System.Text.RegularExpressions;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Remote;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Helm refuses an upgrade that opens access, warns of one that loses a placement, and is silent otherwise.</summary>
public sealed class LostProtectionTests(PicoRelease pico)
{
    private const string DryRun = "--dry-run=server";

    private const string Guarded = """
        server:
          tls: {proxySecret: a, upstreamSecret: a, adminSecret: a}
          config: {upstream.tls.client-ca-file: /ca.pem}
          extraEnv: [{name: PICO_ADMIN_AUTH_SECRET, valueFrom: {secretKeyRef: {name: a, key: a}}}]
          priorityClassName: high
        auth: {clients: {keysSecret: a, jwksEntry: a, revoked: ['jobs/sync # left in May', '"b #1"', '# a comment']}}
        controller: {tolerations: [{key: edge, operator: Exists}]}
        networkPolicy: {enabled: true, remoteFrom: [{podSelector: {}}], egress: {enabled: true}}
        """;

    [Theory]
    [InlineData("helm")]
    [InlineData("helm3")]
    public async Task Upgrade_WithoutTheFilesOfTokensAndRevocations_FailsUnlessItsRevisionIsNamed_AlsoFromTheLastRelease(string program)
    {
        const string Loss = "refused: the proxy port's token authentication, example.com from proxy.base-domain, globex from auth.agents.revoked";
        const string OtherKeys = "--set=server.config.proxy.auth.jwks-url=https://example.com/keys,server.config.proxy.base-domain=example.com";
        using var folder = new TempFolder();
        var clients = $"--values={folder.Write("clients.yaml", Page.Yaml("docs/publish.md", "clients.yaml"))}";
        var revoked = $"--values={folder.Write("revoked.yaml", Page.Yaml("docs/revoke-and-rotate.md", "revoked.yaml"))}";
        await using var scene = await CreateNamespaceAsync();
        await using var release = new SmallRelease(scene) { Program = program, Chart = await Helm.ExportReleasedAsync(folder) };
        await FindLossAsync(release, clients, revoked); // revision 1
        release.Chart = Helm.Chart;

        Assert.Equal(Loss, await FindLossAsync(release));
        Assert.Contains("clients.pub", await ReadAsync(scene, "pico-server"), StringComparison.Ordinal);
        Assert.Contains("globex", await ReadAsync(scene, "pico-revoked"), StringComparison.Ordinal);

        Assert.Equal("", await FindLossAsync(release, OtherKeys, revoked)); // 2
        Assert.Equal("", await FindLossAsync(release, "--reuse-values")); // 3
        Assert.Equal(Loss, await FindLossAsync(release, "--set=allowLessProtection=3"));
        var consent = Helm.FindConsent(await release.UpgradeAsync(SmallRelease.NoPods));
        Assert.Equal("--set=allowLessProtection=4", consent);
        Assert.Equal("", await FindLossAsync(release, consent!));
        Assert.DoesNotContain("globex", await ReadAsync(scene, "pico-revoked"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("helm")]
    [InlineData("helm3")]
    public async Task Upgrade_ThatReusesTheLastReleasesDefaults_DoesNotWaiveTheEndpointsClaim(string program)
    {
        using var folder = new TempFolder();
        await using var scene = await CreateNamespaceAsync();
        await using var release = new SmallRelease(scene) { Program = program, Chart = await Helm.ExportReleasedAsync(folder) };
        await FindLossAsync(release, "--set=server.config.proxy.auth.jwks-url=https://example.com/keys");
        release.Chart = Helm.Chart;

        Assert.Equal("", await FindLossAsync(release, "--reuse-values"));
        Assert.DoesNotContain("require-endpoints", await ReadAsync(scene, "pico-server"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("helm")]
    [InlineData("helm3")]
    public async Task Upgrade_WithoutTheFileForASingleNode_NamesTheLoss(string program)
    {
        const string Guide = "docs/workload-clusters.md";
        using var folder = new TempFolder();
        var workload = $"--values={folder.Write("workload.yaml", Page.Yaml(Guide, "workload.yaml"))}";
        var single = $"--values={folder.Write("single.yaml", Page.Yaml(Guide, "single.yaml"))}";
        await using var scene = await CreateNamespaceAsync();
        await using var release = new SmallRelease(scene) { Program = program };

        Assert.Equal("", await FindLossAsync(release, workload, single));
        Assert.Equal("", await FindLossAsync(release, workload, single));
        var template = await pico.RunHelmAsync(program, ["template", "pico", Helm.Chart, "--namespace", scene.Name, "--is-upgrade", workload]);
        Assert.DoesNotContain("This upgrade", template.Succeeded().Text + template.Error, StringComparison.Ordinal);
        Assert.Equal(
            "the controller's priority class, the serviceRef agents' priority class, the serviceRef agents' toleration of node.kubernetes.io/unschedulable",
            await FindLossAsync(release, workload));
    }

    [Fact]
    public async Task Upgrade_NamesEachKindOfProtection_OnlyIfNothingReplacesIt()
    {
        (string Change, string Loss)[] cases =
        [
            ("server.tls.proxySecret=", "refused: the proxy port's TLS"),
            ("server.config.upstream.tls.client-auth=request", "refused: the upstream port's client certificate authentication"),
            ("server.extraEnv=null", "refused: the admin port's token authentication"),
            ("auth.serviceAccounts.enabled=false", "refused: the upstream port's token authentication"),
            ("networkPolicy.remoteFrom=null", "refused: the network policies of networkPolicy.remoteFrom"),
            ("networkPolicy.egress.enabled=false,controller.enabled=false", "refused: the network policies of networkPolicy.egress.enabled"),
            ("auth.clients.revoked={jobs/sync,c}", "refused: \"b #1\" from auth.clients.revoked"),
            ("server.priorityClassName=,controller.tolerations[0].key=other", "the servers' priority class, the controller's toleration of edge"),
            ("server.tls.adminSecret=b,server.priorityClassName=higher,controller.tolerations[0].key=", ""),
            ("auth.serviceAccounts.enabled=false,auth.agents.keysSecret=a,auth.agents.jwksEntry=a", ""),
        ];
        using var folder = new TempFolder();
        var guarded = $"--values={folder.Write("guarded.yaml", Guarded)}";
        await using var scene = await CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        Assert.Equal("", await FindLossAsync(release, guarded));

        foreach (var (change, loss) in cases)
            Assert.Equal((change, loss), (change, await FindLossAsync(release, guarded, $"--set={change}", DryRun)));
        Assert.Contains("networkPolicy.enabled", await FindLossAsync(release), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("helm")]
    [InlineData("helm3")]
    public async Task Upgrade_OfADeploymentThatOthersHaveChanged_NamesNoLoss_AndDoesNotFail(string program)
    {
        const string Changes = """
            [{"op": "add", "path": "/spec/template/spec/tolerations", "value": [{"key": "kubernetes.io/arch", "operator": "Exists"}]},
             {"op": "add", "path": "/spec/template/spec/priorityClassName", "value": "platform"},
             {"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--agent.tolerations=edge"}]
            """;
        await using var scene = await CreateNamespaceAsync();
        await using var release = new SmallRelease(scene) { Program = program };
        await FindLossAsync(release);
        await scene.Kubectl.RunAsync("patch", "deployment/pico-controller", "--namespace", scene.Name, "--type=json", $"--patch={Changes}");

        Assert.Equal("", await FindLossAsync(release, DryRun));
    }

    // Returns what the refusal or the warning lists; empty without either.
    private static async Task<string> FindLossAsync(SmallRelease release, params string[] options)
    {
        var result = await release.UpgradeAsync(SmallRelease.NoPods, options);
        var (prefix, text) = Helm.FindConsent(result) is null ? ("", Helm.Unwrapped(Helm.NotesIn(result))) : ("refused: ", result.Error);
        return prefix + Regex.Match(text, @"[Tt]his upgrade removes (.*?)\. If you did not intend that").Groups[1].Value;
    }

    private static async Task<string> ReadAsync(TestNamespace scene, string configMap) =>
        $"{(await scene.Kubectl.FindAsync(scene.Name, $"configmap/{configMap}"))!["data"]}";

    private async Task<TestNamespace> CreateNamespaceAsync()
    {
        await pico.ClusterAsync();
        return await TestNamespace.CreateAsync(pico);
    }
}

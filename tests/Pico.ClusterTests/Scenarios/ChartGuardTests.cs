using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Fixtures.SmallRelease;

namespace Pico.ClusterTests.Scenarios;

/// <summary>How the chart keeps pods from running without a working sidecar.</summary>
public sealed class ChartGuardTests(PicoRelease pico)
{
    [Fact]
    public async Task Injector_ThatFailsClosed_RefusesOnlyPodsThatAskForASidecar()
    {
        string[] asking =
        [
            "annotations: {pico.dev/endpoints: web/80}",
            "annotations: {pico.dev/forward: 5432=acme-db}",
            "annotations: {pico.dev/log.level: debug}",
            "labels: {pico.dev/inject: 'true'}",
            "annotations: {pico.dev/inject: 'true'}, labels: {pico.dev/inject: 'false'}",
        ];
        string[] others =
        [
            "labels: null",
            "annotations: {a: b}, labels: {a: b}",
            "annotations: {pico.dev/inject: 'false', pico.dev/endpoints: web/80}, labels: {pico.dev/inject: 'true'}",
            "annotations: {pico.dev/endpoints: web/80}, labels: {pico.dev/inject: 'false'}",
            "annotations: {pico.dev/inject: 'true'}, labels: {pico.dev/component: server}",
        ];
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);

        (await release.UpgradeAsync(NoPods)).Succeeded();

        await Eventually.TrueAsync("the API server knows the webhook", TimeSpan.FromSeconds(30), _ => IsRefusedAsync(asking[0]));
        foreach (var metadata in asking)
            Assert.True(await IsRefusedAsync(metadata), metadata);
        foreach (var metadata in others)
            (await scene.Kubectl.TryAdmitAsync(scene.Name, metadata)).Succeeded();

        async Task<bool> IsRefusedAsync(string metadata) =>
            (await scene.Kubectl.TryAdmitAsync(scene.Name, metadata)).Error.Contains("failed calling webhook \"injector.pico.dev\"", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Upgrade_ThatReusesOlderValues_KeepsTheServers_AndWarnsWhenAgentsMove()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        using var folder = new TempFolder();
        await using var release = new SmallRelease(scene) { Chart = await Helm.ExportReleasedAsync(folder) };
        (await release.UpgradeAsync(NoPods)).Succeeded();
        release.Chart = Helm.Chart;

        Assert.DoesNotContain("sidecars", await NotesAsync(), StringComparison.Ordinal);
        Assert.NotNull(await scene.Kubectl.FindAsync(scene.Name, "deployment/pico-server"));

        Assert.Matches("^WARNING: .*is removed with the servers", await NotesAsync("server.enabled=false", "injector.agent.server=wss://a.example.com"));
        Assert.Matches("^WARNING: This upgrade changes injector.agent.server. ", await NotesAsync("injector.agent.server=wss://b.example.com"));
        Assert.Matches("^WARNING: This upgrade changes injector.agent.config. ", await NotesAsync("injector.agent.config.http-proxy=none"));
        Assert.Matches("^Pico .* Set injector.failurePolicy to Fail", await NotesAsync("injector.failurePolicy=Ignore"));
        Assert.DoesNotMatch("WARNING|failurePolicy", await NotesAsync("injector.failurePolicy=Fail"));

        async Task<string> NotesAsync(params string[] values) =>
            Helm.Unwrapped(Helm.NotesIn(await release.UpgradeAsync(values, "--reset-then-reuse-values")));
    }

    [Fact]
    public async Task Upgrade_ThatLosesOrChangesTheClustersName_SaysSoFirst()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        Assert.DoesNotContain("WARNING", await NotesAsync(), StringComparison.Ordinal);
        Assert.DoesNotContain("WARNING", await NotesAsync("--set-string=clusterName=1042"), StringComparison.Ordinal);

        Assert.DoesNotContain("WARNING", await NotesAsync("--set-string=clusterName=1042", "--dry-run=server"), StringComparison.Ordinal);
        Assert.Matches("^WARNING: This upgrade changes clusterName from 1042 to edge", await NotesAsync("--set=clusterName=edge", "--dry-run=server"));
        Assert.Matches("^WARNING: This upgrade removes clusterName, which was 1042.* roll back, and then restart", await NotesAsync());

        async Task<string> NotesAsync(params string[] options) =>
            Helm.Unwrapped(Helm.NotesIn(await release.UpgradeAsync([.. NoPods, "server.enabled=false", "injector.agent.server=wss://a.example.com"], options)));
    }

    [Fact]
    public async Task Upgrade_ThatDeletesTheGossipKeyThatItNames_SaysSo_AndARollbackRestoresTheKey()
    {
        string[] named = [.. NoPods, "cluster.gossipKey.existingSecret=pico-gossip"];
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        (await release.UpgradeAsync(NoPods)).Succeeded();
        var generated = await ReadKeyAsync();
        Assert.NotNull(generated);

        Assert.Contains("This upgrade deletes the generated Secret pico-gossip", await NotesAsync(), StringComparison.Ordinal);
        Assert.Null(await ReadKeyAsync());
        await release.RollBackAsync(1);
        Assert.Equal(generated, await ReadKeyAsync());

        await scene.Kubectl.RunAsync("annotate", "--namespace", scene.Name, "secret/pico-gossip", "helm.sh/resource-policy=keep");
        Assert.DoesNotContain("pico-gossip", await NotesAsync(), StringComparison.Ordinal);
        Assert.Equal(generated, await ReadKeyAsync());

        async Task<string> NotesAsync() => Helm.Unwrapped(Helm.NotesIn(await release.UpgradeAsync(named)));

        async Task<string?> ReadKeyAsync() => (string?)(await scene.Kubectl.FindAsync(scene.Name, "secret/pico-gossip"))?["data"]!["keys"];
    }

    [Fact]
    public async Task GossipSecret_OfAParentChart_IsNotTakenOver()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        await scene.ApplyAsync($$"""
            apiVersion: v1
            kind: Secret
            metadata:
              name: pico-gossip
              labels: {app.kubernetes.io/managed-by: Helm}
              annotations: {meta.helm.sh/release-name: pico, meta.helm.sh/release-namespace: {{scene.Name}} }
            """);

        var rendered = (await release.UpgradeAsync([.. NoPods, "cluster.gossipKey.existingSecret=pico-gossip"], "--dry-run=server")).Succeeded().Text;

        Assert.DoesNotContain("\nkind: Secret\n", rendered, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Upgrade_ThatTakesRunningSidecarsOffline_SaysSoFirst()
    {
        string[] tls = ["server.tls.upstreamSecret=agents-tls", "injector.agent.serverCa=configmap/pico-ca"];
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        Assert.DoesNotContain("offline", await NotesAsync([]), StringComparison.Ordinal);

        Assert.Matches("^WARNING: The proxy port now uses TLS", await NotesAsync(["server.tls.proxySecret=tls"], "--dry-run=server"));
        Assert.Matches("^WARNING: The upstream port now uses TLS, so running sidecars go offline.*needs configmap/pico-ca", await NotesAsync(tls));
        Assert.DoesNotContain("offline", await NotesAsync(tls, "--dry-run=server"), StringComparison.Ordinal);
        Assert.Matches("^WARNING: The upstream port no longer uses TLS", await NotesAsync(["allowLessProtection=3"], "--dry-run=server"));
        foreach (var change in (string[])["server.tls.upstreamServerName=a.example.com", "injector.agent.serverCa=configmap/other"])
            Assert.Matches("^WARNING: The upstream port has a new TLS name or CA", await NotesAsync([.. tls, change], "--dry-run=server"));

        async Task<string> NotesAsync(string[] values, params string[] options) =>
            Helm.Unwrapped(Helm.NotesIn(await release.UpgradeAsync([.. NoPods, .. values], options)));
    }
}

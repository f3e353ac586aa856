using System.Text.Json.Nodes;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Load;

namespace Pico.ClusterTests.Workload;

/// <summary>A workload cluster in the <c>auth.issuers</c> of the last release is upgraded, and then becomes a PicoWorkloadCluster.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class IssuerMigrationTests(PicoRelease pico)
{
    private const string Home = PicoRelease.Namespace;
    private const int Servers = 2;
    private const int RequestsPerSecond = 5;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly ClusterKey _key = new();

    [Fact]
    public async Task Issuer_UpgradedAndThenMigrated_FailsNoRequest()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await using var scene = await TestNamespace.CreateAsync(pico);
        try
        {
            await InstallReleasedAsync(scene);
            await using var client = await LoadClient.StartAsync(scene, Home);
            await using var load = await client.BeginAsync("edge-web", RequestsPerSecond);

            // Another cluster's keys are lost, which must stop no server.
            await kubectl.RunAsync("delete", "configmap/west-keys", "--namespace", Home);
            await UpgradeAsync("--set", string.Join(',', Images.ChartValues));
            await pico.UntilLedAsync();

            await kubectl.ApplyAsync(Home, _key.Resource("edge"));
            await UntilAsync("the resource waits for the name", cluster => Conditions.IsFalse(cluster, "Accepted", "NameInUse"));

            await UpgradeAsync("--set-json", "auth.issuers=[]");
            await UntilAsync("the resource is in effect", cluster => Conditions.IsTrue(cluster, "Ready"));
            await load.EndWithoutFailureAsync();

            await pico.UninstallAsync();
            await UntilAsync("the resource outlives the release", cluster => Conditions.IsFalse(cluster, "Ready", "Uninstalled"));
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
            await kubectl.TryAsync("delete", "pwc/edge", "--namespace", Home);
            await kubectl.TryAsync("delete", "configmap", "edge-keys", "west-keys", "--namespace", Home);
        }
    }

    private async Task InstallReleasedAsync(TestNamespace scene)
    {
        var kubectl = scene.Kubectl;
        await kubectl.TryAsync("create", "namespace", Home);
        List<string> values = [$"server.replicas={Servers}", "controller.replicas=1"];
        foreach (var (index, name, key) in new[] { (0, "edge", _key), (1, "west", new ClusterKey()) })
        {
            await kubectl.RunAsync("create", "configmap", $"{name}-keys", $"--from-literal=jwks.json={key.Jwks}", "--namespace", Home);
            var issuer = $"auth.issuers[{index}]";
            values.Add($"{issuer}.name={name},{issuer}.configMap={name}-keys,{issuer}.namespaces.shop={{{name}-*}}");
        }

        await scene.ApplyAsync(Manifests.Service("web", ""));
        await kubectl.RunAsync("expose", "deployment/web", "--port", "8080", "--namespace", scene.Name);
        await pico.InstallReleasedAsync(values);
        await kubectl.RunAsync(
            "run", "agent", "--namespace", scene.Name, $"--image={Images.ReleasedAgent}", "--",
            "agent", "--server", $"ws://pico-upstream.{Home}.svc:8001", "--token", _key.MintToken(), "--endpoints", "edge-web/web:8080");
    }

    private async Task UpgradeAsync(params string[] options)
    {
        string[] upgrade = ["upgrade", PicoRelease.Name, Helm.Chart, "--namespace", Home, "--reset-then-reuse-values", "--wait"];
        (await pico.HelmAsync([.. upgrade, .. options])).Succeeded();
        await pico.UntilServersAsync(Servers);
    }

    private Task<JsonNode> UntilAsync(string wish, Func<JsonNode, bool> condition) => pico.Kubectl.UntilAsync(wish, Home, "pwc/edge", Patience, condition);
}

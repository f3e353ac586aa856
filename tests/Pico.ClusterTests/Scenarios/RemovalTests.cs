using System.Text.Json.Nodes;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>A small release with <c>watchNamespaces</c> and a pull secret, which nothing keeps from being removed.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class RemovalTests(PicoRelease pico)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly string[] Small = ["server.replicas=1", "server.drainDelay=0s", "controller.replicas=1"];

    [Fact]
    public async Task Release_AfterAFailedAtomicInstall_Installs_AndUninstallsWithoutAWatchedNamespace()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        var failed = await pico.HelmAsync(
            "install", PicoRelease.Name, Helm.Chart, "--namespace", PicoRelease.Namespace, "--create-namespace", "--atomic", "--timeout=10s",
            "--set", string.Join(',', [.. Small, "images.server.tag=wrong", "images.server.pullPolicy=Never"]));
        Assert.Contains("uninstall", failed.Error, StringComparison.Ordinal);
        Assert.Empty(await kubectl.ListAsync(PicoRelease.Namespace, "deployments,jobs,mutatingwebhookconfigurations -l app.kubernetes.io/instance=pico"));

        await using var scene = await TestNamespace.CreateAsync(pico);
        var doomed = $"{scene.Name}-doomed";
        await kubectl.RunAsync("create", "namespace", doomed);
        await kubectl.RunAsync(
            "create", "secret", "docker-registry", "agents", "--docker-server=registry.example.com", "--docker-username=pico", "--docker-password=test", "--namespace", PicoRelease.Namespace);
        try
        {
            await pico.InstallAsync([.. Small, $"controller.watchNamespaces={{{doomed},{scene.Name}}}", "images.agentPullSecrets={agents}", "images.copyAgentPullSecrets=true"]);
            await AssertServesWithThePullSecretAsync(scene);
        }
        finally
        {
            await kubectl.RunAsync("delete", "namespace", doomed);
            await pico.UninstallAsync();
            await kubectl.RunAsync("delete", "secret", "agents", "--namespace", PicoRelease.Namespace);
        }

        Assert.NotEqual(0, (await pico.HelmAsync("status", PicoRelease.Name, "--namespace", PicoRelease.Namespace)).ExitCode);
        foreach (var resource in (string[])["configmaps", "secrets"])
            await kubectl.UntilGoneAsync(scene.Name, $"{resource} -l app.kubernetes.io/managed-by=pico-controller", Patience);
    }

    private static async Task AssertServesWithThePullSecretAsync(TestNamespace scene)
    {
        await scene.ApplyAsync(Manifests.Endpoint("web", scene.Endpoint("web"), "web"));
        await scene.DeployAsync(Manifests.Service("web", "pico.dev/inject: \"true\"") + "\n      imagePullSecrets: [{name: own}]", "web");
        await scene.UntilAllServeAsync(scene.Endpoint("web"), Patience);

        var pod = Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"));
        Assert.Equal(["own", "agents"], pod["spec"]!["imagePullSecrets"]!.AsArray().Select(s => (string?)s!["name"]));
        await scene.Kubectl.UntilAsync("the Secret is copied", scene.Name, "secret/agents", Patience, (JsonNode secret) => secret["data"]?[".dockerconfigjson"] is not null);
    }
}

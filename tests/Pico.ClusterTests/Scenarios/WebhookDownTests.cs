using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>The controller, and with it the webhook, is away.</summary>
[Collection(nameof(Alone))]
public sealed class WebhookDownTests(PicoRelease pico)
{
    private static readonly TimeSpan Starts = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Rollout_WhileTheWebhookIsAway_KeepsItsWorkingPod_AndFinishesAloneAfterwards()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {scene.Endpoint("web")}/8080"), "web");
        await scene.UntilAllServeAsync(scene.Endpoint("web"), Starts);
        var old = $"{Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"))["metadata"]!["name"]}";
        try
        {
            await ScaleAsync(scene.Kubectl, 0);
            await pico.UntilNoControllersAsync();

            await scene.Kubectl.RunAsync("rollout", "restart", "deployment/web", "--namespace", scene.Name);

            await scene.Kubectl.UntilAsync("its new pod is refused", scene.Name, "deployment/web", Starts, web => Conditions.IsTrue(web, "ReplicaFailure"));
            await scene.DeployAsync(Manifests.Service("plain", ""), "plain");
            await scene.UntilAllAnswerAsync(scene.Endpoint("web"), Starts, (_, body) => body.StartsWith(old, StringComparison.Ordinal));
        }
        finally
        {
            await ScaleAsync(scene.Kubectl, 2);
            await pico.UntilLedAsync();
        }

        // The ReplicaSet's pause between its tries has grown with the outage.
        await scene.Kubectl.UntilGoneAsync(scene.Name, $"pod/{old}", 3 * Starts);
        await scene.UntilAllServeAsync(scene.Endpoint("web"), Starts);
    }

    private static async Task ScaleAsync(Kubectl kubectl, int replicas)
    {
        const string Deployment = $"deployment/{PicoRelease.Name}-controller";
        await kubectl.RunAsync("scale", Deployment, $"--replicas={replicas}", "--namespace", PicoRelease.Namespace);
        await kubectl.UntilAsync(
            $"{replicas} controllers", PicoRelease.Namespace, Deployment, Starts,
            d => (d["status"]!["readyReplicas"]?.GetValue<int>() ?? 0) == replicas && (d["status"]!["replicas"]?.GetValue<int>() ?? 0) == replicas);
    }
}

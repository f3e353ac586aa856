using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Load;

namespace Pico.ClusterTests.Identity;

/// <summary>An agent's token is replaced while requests run, and beside other tests, for the kubelet takes its time to bring a new one. What counts as failed: <see cref="LoadRun"/>.</summary>
public sealed class TokenRotationTests(PicoRelease pico)
{
    private const int AgentPort = 8004;
    private const int Rounds = 2;
    private const int RequestsPerSecond = 50;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task TokenFile_SwappedAgainAndAgain_FailsNoRequest()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.ApplyAsync(Manifests.Token("token", await scene.Kubectl.CreateTokenAsync(scene.Name, "pico")));
        await scene.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {scene.Endpoint("web")}/8080, pico.dev/token-secret: token"), "web");
        var pod = Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"))["metadata"]!["name"]!.GetValue<string>();
        await using var agent = await PodPort.ForwardAsync(scene.Kubectl, scene.Name, $"pod/{pod}", AgentPort);
        await using var client = await LoadClient.StartAsync(scene, PicoRelease.Namespace);
        await using var load = await client.BeginAsync(scene.Endpoint("web"), RequestsPerSecond);

        for (var round = 1; round <= Rounds; round++)
        {
            var before = await TunnelsAsync(agent);
            var renewals = await CountRenewalsAsync(pod) + before.Count;
            await scene.ApplyAsync(Manifests.Token("token", await scene.Kubectl.CreateTokenAsync(scene.Name, "pico")));
            // The kubelet looks at a pod's volumes when the pod changes.
            await scene.Kubectl.RunAsync("annotate", $"pod/{pod}", "--overwrite", $"pico.dev/test-round={round}", "--namespace", scene.Name);
            await Eventually.TrueAsync($"the tunnels have adopted token {round}", Patience, async _ => await CountRenewalsAsync(pod) >= renewals);
            await load.WaitAsync(TimeSpan.FromSeconds(3));
            Assert.True(before.Overlaps(await TunnelsAsync(agent)), "The agent has replaced its tunnels."); // rebalancing may move one
        }

        await load.EndWithoutFailureAsync();
    }

    private async Task<int> CountRenewalsAsync(string pod)
    {
        var log = await pico.Kubectl.RunAsync("logs", "--selector=app.kubernetes.io/component=server", "--tail=-1", "--namespace", PicoRelease.Namespace);
        return log.Split('\n').Count(line => line.Contains(pod, StringComparison.Ordinal) && line.Contains("renewed its tunnel", StringComparison.Ordinal));
    }

    // Each by the moment it was opened; those that it is about to leave do not count.
    private static async Task<HashSet<string>> TunnelsAsync(PodPort agent) =>
    [
        .. from tunnel in JsonNode.Parse(await agent.Http.GetStringAsync("/status"))!["tunnels"]!.AsArray()
           where !tunnel["leaving"]!.GetValue<bool>()
           select tunnel["since"]!.GetValue<string>(),
    ];
}

using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>A wrong Helm value does not replace the working agents of a <c>serviceRef</c>.</summary>
public sealed class ServiceRefRolloutTests(PicoRelease pico)
{
    private const string Agents = "pods -l pico.dev/agent=gateway";
    private const string WrongHost = "wrong.pico.svc.cluster.local";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task WrongUrl_LeavesAnOldAgentServing_AndTheCorrectedOneRollsOut_EvenIfTheServiceHasNoPods()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        await scene.Kubectl.RunAsync("label", "namespace", scene.Name, $"pico.dev/release={release.ClusterName}");
        (await release.UpgradeAsync([], "--wait")).Succeeded();
        await scene.DeployAsync(Manifests.Service("web", ""), "web");
        await scene.Kubectl.RunAsync("expose", "deployment/web", "--port=8080", "--namespace", scene.Name);
        await scene.ApplyAsync(Manifests.ServiceEndpoint("web", scene.Endpoint("web"), "web", "8080"));
        await scene.Kubectl.UntilAsync("both agents are ready", scene.Name, "pep/web", Patience, pep => (string?)pep["status"]?["agents"] == "2/2");

        (await release.UpgradeAsync([$"injector.agent.server=ws://{WrongHost}:8001"])).Succeeded();

        await scene.Kubectl.UntilAsync("it says why the rollout waits", scene.Name, "pep/web", Patience, pep =>
            Conditions.IsTrue(pep, "Ready") && Has(Conditions.Find(pep, "Ready"), "rollout") && Has(Conditions.Find(pep, "Ready"), WrongHost));
        // A sidecar would count as ready from this moment on.
        var broken = (await scene.Kubectl.ListAsync(scene.Name, Agents)).First(pod => Has(pod, WrongHost));
        await Eventually.TrueAsync("the new agent has given up waiting", Patience, _ => PassesAsync(scene, broken, "/ready"));
        Assert.False(await PassesAsync(scene, broken, (string)broken["spec"]!["containers"]![0]!["readinessProbe"]!["httpGet"]!["path"]!));
        await using var proxy = await PodPort.ForwardAsync(scene.Kubectl, scene.Name, "service/pico-proxy", 8000);
        Assert.Equal(HttpStatusCode.OK, (await proxy.GetAsync(scene.Endpoint("web"), cancellationToken: TestContext.Current.CancellationToken)).Status);

        await scene.Kubectl.RunAsync("delete", "deployment/web", "--namespace", scene.Name);
        var corrected = $"ws://pico-upstream.{scene.Name}:8001";
        (await release.UpgradeAsync([$"injector.agent.server={corrected}"])).Succeeded();

        await scene.Kubectl.UntilAsync("only new agents are left", scene.Name, Agents, Patience, pods =>
            pods.Count == 2 && pods.All(pod => PicoRelease.IsReady(pod) && Has(pod, corrected)));
    }

    private static bool Has(JsonNode? node, string text) => $"{node}".Contains(text, StringComparison.Ordinal);

    private static async Task<bool> PassesAsync(TestNamespace scene, JsonNode pod, string path) =>
        (await scene.Kubectl.TryAsync("get", "--raw", $"/api/v1/namespaces/{scene.Name}/pods/{pod["metadata"]!["name"]}:8004/proxy{path}")).ExitCode == 0;
}

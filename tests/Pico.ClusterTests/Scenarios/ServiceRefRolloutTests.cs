using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Remote;

namespace Pico.ClusterTests.Scenarios;

/// <summary>A valid change replaces the agents of a <c>serviceRef</c>, and a wrong Helm value does not.</summary>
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

    [Fact]
    public async Task Protocol_ChangesFromHttpToH2C_AndToTcp()
    {
        const string Application =
            """
            exec node -e '
            const answer = (request, response) => response.end(`HTTP/${request.httpVersion}`);
            require("http").createServer(answer).listen(8080);
            require("http2").createServer(answer).listen(8081);'
            """;
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("web");
        await scene.ApplyAsync(ClientPod.Manifest("web, labels: {app: web}", Application));
        await scene.Kubectl.RunAsync("create", "service", "clusterip", "web", "--tcp=8080,8081", "--namespace", scene.Name);

        await RollAsync("HTTP", port: 8080, replicas: 2, answer: "HTTP/1.1");
        await RollAsync("H2C", port: 8081, replicas: 2, answer: "HTTP/2.0");
        await RollAsync("TCP", port: 8080, replicas: 1, answer: "protocol_mismatch");

        async Task RollAsync(string protocol, int port, int replicas, string answer)
        {
            await scene.ApplyAsync($"{Manifests.ServiceEndpoint("web", id, "web", $"{port}")}\n  protocol: {protocol}\n  replicas: {replicas}");
            await scene.UntilAllAnswerAsync(id, Patience, (_, body) => body.Contains(answer, StringComparison.Ordinal));
            await scene.Kubectl.UntilAsync("only new agents are left", scene.Name, Agents, Patience, pods =>
                pods.Count == replicas && pods.All(pod => PicoRelease.IsReady(pod) && Has(pod["spec"], $":{port}")));
            await scene.Kubectl.UntilAsync("it is ready", scene.Name, "pep/web", Patience, pep => Conditions.IsTrue(pep, "Ready"));
        }
    }

    [Fact]
    public async Task WrongAudience_LeavesTheOldAgentServing_EvenIfTheProtocolChangesToo()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var endpoint = $"{Manifests.ServiceEndpoint("web", scene.Endpoint("web"), "web", "8080")}\n  replicas: 1";
        await scene.DeployAsync(Manifests.Service("web", ""), "web");
        await scene.Kubectl.RunAsync("expose", "deployment/web", "--port=8080", "--namespace", scene.Name);
        await scene.ApplyAsync(endpoint);
        await scene.Kubectl.UntilAsync("its agent is ready", scene.Name, Agents, Patience, pods => pods.Any(PicoRelease.IsReady));
        var token = await scene.Kubectl.TryAsync("create", "token", "pico-agent-web", "--audience=other", "--namespace", scene.Name);
        await scene.ApplyAsync(Manifests.Token("wrong-audience", token.Succeeded().Text.Trim()));

        await scene.ApplyAsync($"{endpoint}\n  protocol: TCP\n  tokenSecretRef: {{name: wrong-audience}}");

        await scene.Kubectl.UntilAsync("a new agent exists", scene.Name, Agents, Patience, pods => pods.Any(pod => Has(pod, "wrong-audience")));
        var broken = (await scene.Kubectl.ListAsync(scene.Name, Agents)).First(pod => Has(pod, "wrong-audience"));
        await Eventually.TrueAsync("the new agent has given up waiting", Patience, _ => PassesAsync(scene, broken, "/ready"));
        Assert.False(await PassesAsync(scene, broken, "/ready?for=rollout"));
        await scene.UntilAllServeAsync(scene.Endpoint("web"), Patience);
    }

    private static bool Has(JsonNode? node, string text) => $"{node}".Contains(text, StringComparison.Ordinal);

    private static async Task<bool> PassesAsync(TestNamespace scene, JsonNode pod, string path) =>
        (await scene.Kubectl.TryAsync("get", "--raw", $"/api/v1/namespaces/{scene.Name}/pods/{pod["metadata"]!["name"]}:8004/proxy{path}")).ExitCode == 0;
}

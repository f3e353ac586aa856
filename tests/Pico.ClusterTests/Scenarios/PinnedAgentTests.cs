using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Today's chart, with <c>images.agent.tag</c> left at the last release.</summary>
public sealed class PinnedAgentTests(PicoRelease pico)
{
    private const string Pinned = $"images.agent.tag={LastRelease.Commit}";
    private const string WrongHost = "wrong.pico.svc.cluster.local";

    // It ends the response to /long only at SIGTERM, which comes when the agent's drain is over.
    private const string Application = """
        require("http").createServer((request, response) => {
          response.write("begun ");
          if (request.url == "/long") process.on("SIGTERM", () => response.end("and ended", () => process.exit()));
          else response.end();
        }).listen(8080);
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Agents_OfTheLastRelease_KeepTheirProbes_TheirLongResponses_AndTheProtectionOfRollouts()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        await scene.Kubectl.RunAsync("label", "namespace", scene.Name, $"pico.dev/release={release.ClusterName}");
        (await release.UpgradeAsync([Pinned], "--wait")).Succeeded();
        await Eventually.TrueAsync("the injector answers", Patience, async _ =>
            Has((await scene.Kubectl.TryAdmitAsync(scene.Name, "annotations: {pico.dev/endpoints: app/8080}")).Text, "pico-agent"));
        await using var proxy = await PodPort.ForwardAsync(scene.Kubectl, scene.Name, "service/pico-proxy", 8000);

        await AssertProbedInAMeshAsync(scene);
        await AssertLongResponseOutlastsTheDrainAsync(scene, proxy);
        await AssertWrongUrlStallsTheRolloutAsync(scene, release, proxy);
    }

    private static async Task AssertProbedInAMeshAsync(TestNamespace scene)
    {
        await scene.ApplyAsync(Manifests.MeshedPod("meshed", "meshed"));

        var agent = await UntilReadyAsync(scene, "meshed");

        Assert.All(["livenessProbe", "readinessProbe"], probe => Assert.NotNull(agent[probe]?["exec"]));
    }

    private static async Task AssertLongResponseOutlastsTheDrainAsync(TestNamespace scene, PodPort proxy)
    {
        await scene.ApplyAsync($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: long, annotations: {pico.dev/endpoints: long/8080} }
            spec:
              containers: [{name: main, image: "{{Images.Clients}}", command: [node, -e, '{{Application.ReplaceLineEndings(" ")}}']}]
            """);
        await UntilReadyAsync(scene, "long");
        await UntilServedAsync(proxy, "long");
        using var request = new HttpRequestMessage(HttpMethod.Get, "/long") { Headers = { { "x-pico-endpoint", "long" } } };
        using var response = await proxy.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);

        await scene.Kubectl.RunAsync("delete", "pod/long", "--namespace", scene.Name, "--wait=false");

        Assert.Equal("begun and ended", await response.Content.ReadAsStringAsync(Stop).WaitAsync(Patience, TimeProvider.System, Stop));
    }

    private static async Task AssertWrongUrlStallsTheRolloutAsync(TestNamespace scene, SmallRelease release, PodPort proxy)
    {
        await scene.DeployAsync(Manifests.Service("web", ""), "web");
        await scene.Kubectl.RunAsync("expose", "deployment/web", "--port=8080", "--namespace", scene.Name);
        await scene.ApplyAsync(Manifests.ServiceEndpoint("web", "web", "web", "8080"));
        await scene.Kubectl.UntilAsync("both agents are ready", scene.Name, "pep/web", Patience, pep => (string?)pep["status"]?["agents"] == "2/2");

        (await release.UpgradeAsync([Pinned, $"injector.agent.server=ws://{WrongHost}:8001"])).Succeeded();

        await scene.Kubectl.UntilAsync("it says why the rollout waits", scene.Name, "pep/web", Patience, pep =>
            Conditions.IsTrue(pep, "Ready") && Has(Conditions.Find(pep, "Ready"), WrongHost));
        var broken = (await scene.Kubectl.ListAsync(scene.Name, "pods -l pico.dev/agent=gateway")).First(pod => Has(pod, WrongHost));
        var agent = broken["spec"]!["containers"]![0]!;
        Assert.Equal(Images.ReleasedAgent, (string?)agent["image"]);
        // Without the protection, the pod would be ready from this moment on.
        await Eventually.TrueAsync("the new agent has given up waiting", Patience, _ => PassesAsync("/ready"));
        Assert.False(await PassesAsync((string)agent["readinessProbe"]!["httpGet"]!["path"]!));
        await UntilServedAsync(proxy, "web");

        async Task<bool> PassesAsync(string path)
        {
            var url = $"/api/v1/namespaces/{scene.Name}/pods/{broken["metadata"]!["name"]}:8004/proxy{path}";
            return (await scene.Kubectl.TryAsync("get", "--raw", url)).ExitCode == 0;
        }
    }

    // Returns the agent's container.
    private static async Task<JsonNode> UntilReadyAsync(TestNamespace scene, string name)
    {
        var pod = await scene.Kubectl.UntilAsync($"{name} is ready", scene.Name, $"pod/{name}", Patience, PicoRelease.IsReady);
        var containers = ((string[])["containers", "initContainers"]).SelectMany(kind => pod["spec"]![kind]?.AsArray() ?? []);
        return Assert.Single(containers, container => (string?)container!["image"] == Images.ReleasedAgent)!;
    }

    private static Task UntilServedAsync(PodPort proxy, string endpoint) => Eventually.TrueAsync(
        $"{endpoint} is served", Patience, async token => (await proxy.GetAsync(endpoint, cancellationToken: token)).Status == HttpStatusCode.OK);

    private static bool Has(object? value, string text) => $"{value}".Contains(text, StringComparison.Ordinal);
}

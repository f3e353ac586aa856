using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>What <c>kubectl get pep</c> says is what a request finds.</summary>
public sealed class ReadinessTests(PicoRelease pico)
{
    private const string Ready = "AgentsReady";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    [Theory]
    [InlineData("")]
    [InlineData("\n  healthCheck: {path: /ready}")]
    public async Task WrongPort_IsNotReady_UntilItIsCorrected(string more)
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("web");
        await scene.DeployAsync(Manifests.Service("web", "pico.dev/inject: \"true\""), "web");
        await ChangeAsync(scene, Manifests.Endpoint("web", id, "web") + more, Ready);

        Assert.Contains(":9999", await ChangeAsync(scene, Manifests.Endpoint("web", id, "web", 9999) + more, "ServiceUnreachable"), StringComparison.Ordinal);
        await scene.UntilNoneServesAsync(id, Patience);
        await ChangeAsync(scene, Manifests.Endpoint("web", id, "web") + more, Ready);
        await scene.UntilAllServeAsync(id, Patience);
    }

    [Fact]
    public async Task HeadlessService_WithoutEndpoints_IsNotReady_UntilItHasSome()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.DeployAsync(Manifests.Service("web", ""), "web");
        await ChangeAsync(scene, $"{Service("web")}\n---\n{Manifests.ServiceEndpoint("web", scene.Endpoint("web"), "web", "80")}", Ready);

        await ChangeAsync(scene, Service("nobody"), "NoEndpoints");
        await ChangeAsync(scene, Service("web"), Ready);
        await scene.UntilAllServeAsync(scene.Endpoint("web"), Patience);

        static string Service(string app) =>
            $"kind: Service\napiVersion: v1\nmetadata: {{name: web}}\nspec: {{clusterIP: None, selector: {{app: {app}}}, ports: [{{port: 80, targetPort: 8080}}]}}";
    }

    [Fact]
    public async Task Agent_ThatReachesNoServer_IsNotReady_UntilItDoes()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var server = (await scene.Kubectl.ListAsync(PicoRelease.Namespace, PicoRelease.ServerPods)).First(PicoRelease.IsReady)["status"]!["podIP"];
        await scene.ApplyAsync("kind: Service\napiVersion: v1\nmetadata: {name: servers}\nspec: {ports: [{port: 8001}]}");
        await scene.ApplyAsync(Manifests.Token("token", await scene.Kubectl.CreateTokenAsync(scene.Name, "pico")));
        await scene.DeployAsync(Manifests.Service("web", $"pico.dev/inject: \"true\", pico.dev/server: \"ws://servers.{scene.Name}.svc:8001\", pico.dev/token-secret: token"), "web");

        await ChangeAsync(scene, Manifests.Endpoint("web", scene.Endpoint("web"), "web"), "NotConnected");
        await ChangeAsync(scene, $"kind: Endpoints\napiVersion: v1\nmetadata: {{name: servers}}\nsubsets: [{{addresses: [{{ip: \"{server}\"}}], ports: [{{port: 8001}}]}}]", Ready);
        await scene.UntilAllServeAsync(scene.Endpoint("web"), Patience);
    }

    [Fact]
    public async Task AgentImage_ThatIsMissing_IsToldOnEndpointPodAndController()
    {
        const string Problem = "pico.dev/ImageNotPulled";
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.ApplyAsync(Manifests.Service("web", "pico.dev/inject: \"true\", pico.dev/image: \"pico-agent:wrong\", pico.dev/image-pull-policy: Never"));

        await ChangeAsync(scene, Manifests.Endpoint("web", scene.Endpoint("web"), "web"), "ImageNotPulled");
        var events = await scene.Kubectl.UntilAsync(
            "the pod is told", scene.Name, "events --field-selector reason=ImageNotPulled,involvedObject.kind=Pod", Patience, (IReadOnlyList<JsonNode> _) => true);
        Assert.Contains($"kubectl delete pod {events[0]["involvedObject"]!["name"]}", (string?)events[0]["message"], StringComparison.Ordinal);
        await scene.Kubectl.UntilAsync("the controller says so", PicoRelease.Namespace, "deployment/pico-controller", Patience, d => Conditions.IsTrue(d, Problem));

        await scene.Kubectl.RunAsync("delete", "deployment/web", "--namespace", scene.Name);
        await scene.Kubectl.UntilAsync(
            "the condition is gone", PicoRelease.Namespace, "deployment/pico-controller", Patience, d => Conditions.Find(d, Problem) is null && Conditions.IsTrue(d, "Available"));
    }

    // Applies the manifest, waits for the reason, and gives the condition's message.
    private static async Task<string?> ChangeAsync(TestNamespace scene, string manifest, string reason)
    {
        await scene.ApplyAsync(manifest);
        var start = TimeProvider.System.GetTimestamp();
        var pep = await scene.Kubectl.UntilAsync($"Ready has the reason {reason}", scene.Name, "pep/web", Patience, p => (string?)Conditions.Find(p, "Ready")?["reason"] == reason);
        TestContext.Current.SendDiagnosticMessage($"{TestContext.Current.TestMethod?.MethodName}: {reason} after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F1} s");
        Assert.Equal(reason == Ready, Conditions.IsTrue(pep, "Ready"));
        return (string?)Conditions.Find(pep, "Ready")!["message"];
    }
}

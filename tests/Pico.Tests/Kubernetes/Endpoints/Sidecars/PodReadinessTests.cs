using System.Text.Json.Nodes;
using k8s.Models;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources.Client;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Endpoints.Sidecars;

/// <summary>The controller tells each sidecar whether the other containers and the readiness gates of its pod are ready.</summary>
public sealed class PodReadinessTests
{
    private const string Pods = "/api/v1/namespaces/shop/pods/";

    [Theory]
    [InlineData("", "app shipper", null)]
    [InlineData("", "shipper", "app")]
    [InlineData("", "app", "shipper")]
    [InlineData("", "", "app")]
    [InlineData("pico.dev/follow-readiness: 'false'", "", null)]
    public void Agent_WaitsForContainersAndNativeSidecars_ButNotForItselfOrInitContainers(string annotations, string ready, string? awaited)
    {
        var pod = KubeJson.Deserialize<V1Pod>(Pod(ready, annotations).ToJsonString());

        Assert.Equal(awaited, AgentPod.Of(pod)!.UnreadyContainer);
    }

    [Fact]
    public async Task Verdict_FollowsTheContainers_AndTheEndpointSaysWhichOneItWaitsFor()
    {
        using var api = new FakeApiServer();
        api.Put(Pods + "older", Manifests.Sidecar("billing", isReady: true));
        api.Put(Pods + "web", Pod("shipper"));
        api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "orders"));
        await using var leader = new RunningLeader(api, new() { CheckAgents = false });

        Assert.EndsWith("Pod web: its container app is not ready.", await leader.ReadyAsync("False", "PodNotReady"), StringComparison.Ordinal);
        await api.WaitAsync(_ => VerdictOf(api, "web") is not null, "the pod has a verdict");
        Assert.Equal("false", VerdictOf(api, "web"));
        api.Put(Pods + "web", Pod("app shipper", "pico.dev/ready: 'false'"));
        await api.WaitAsync(_ => VerdictOf(api, "web") == "true", "the pod is ready");
        api.Put(Pods + "web", Pod("app", "pico.dev/ready: 'true'"));
        await api.WaitAsync(_ => VerdictOf(api, "web") == "false", "the pod is not ready");

        Assert.Equal(0, api.Count($"PATCH {Pods}older"));
    }

    [Theory]
    [InlineData("app shipper", null, "", "", "gated")]
    [InlineData("app shipper", "False", "", "off", "gated")]
    [InlineData("app shipper", "True", "", "", "true")]
    [InlineData("shipper", null, "", "", "false")]
    [InlineData("app shipper", "False", "pico.dev/follow-readiness: 'false'", "", "true")]
    [InlineData("app shipper", "False", "", "yes", "true")]
    public async Task Verdict_CountsReadinessGates_UnlessTheAgentIsReadyOnlyOnceRegistered(
        string ready, string? gate, string annotations, string strictReadiness, string verdict)
    {
        using var api = new FakeApiServer();
        var pod = Gated(Pod(ready, annotations), gate);
        pod["spec"]!["initContainers"]![2]!["env"] = new JsonArray(new JsonObject { ["name"] = "PICO_STRICT_READINESS", ["value"] = strictReadiness });
        api.Put(Pods + "web", pod);
        await using var leader = new RunningLeader(api, new() { CheckAgents = false });

        await api.WaitAsync(_ => VerdictOf(api, "web") is not null, "the pod has a verdict");

        Assert.Equal(verdict, VerdictOf(api, "web"));
    }

    [Fact]
    public async Task Endpoint_WhosePodWaitsForAGate_NamesIt_UntilItHasPassed()
    {
        using var api = new FakeApiServer();
        api.Put(Pods + "web", Gated(Pod("app shipper"), "False"));
        api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "orders"));
        await using var leader = new RunningLeader(api, new() { CheckAgents = false });

        Assert.EndsWith("its readiness gate example.com/warm.", await leader.ReadyAsync("False", "PodNotReady"), StringComparison.Ordinal);
        api.Put(Pods + "web", Gated(Pod("app shipper", "pico.dev/ready: gated"), "True"));

        await api.WaitAsync(_ => VerdictOf(api, "web") == "true", "the pod is ready");
    }

    [Fact]
    public async Task Verdict_WhileAllOtherWorkHangs_IsWritten()
    {
        const string Accounts = "/api/v1/namespaces/shop/serviceaccounts/";
        var clock = new TestClock();
        using var api = new FakeApiServer();
        api.Intercept = static request => request.RequestUri!.AbsolutePath.StartsWith(Accounts, StringComparison.Ordinal) ? FakeApiServer.Hang() : null;
        api.Put("/api/v1/namespaces/shop/services/web", Manifests.Parse("spec: {ports: [{port: 80}]}"));
        api.Put(RunningLeader.Orders, Manifests.ForService("orders", "web", "80"));
        await using var leader = new RunningLeader(api, new() { CheckAgents = false, Workers = 1 }, clock);
        await api.WaitAsync(_ => api.Count($"GET {Accounts}") > 0, "the only worker hangs");

        api.Put(Pods + "web", Pod("app shipper"));

        await api.WaitAsync(_ => VerdictOf(api, "web") == "true", "the pod is ready");
    }

    private static string? VerdictOf(FakeApiServer api, string pod) => (string?)api.Get(Pods + pod)!["metadata"]!["annotations"]?["pico.dev/ready"];

    private static JsonObject Pod(string ready, string annotations = "") => Manifests.Parse(
        $$$"""
        metadata:
          name: web
          labels: {app: orders, pico.dev/agent: sidecar}
          annotations: { {{{annotations}}} }
        spec:
          volumes: [{name: pico-pod, downwardAPI: {items: [{path: pico-ready}]}}]
          initContainers: [{name: migrate}, {name: shipper, restartPolicy: Always}, {name: pico-agent, restartPolicy: Always, ports: [{containerPort: 8004}]}]
          containers: [{name: app}]
        status:
          podIP: 127.0.0.1
          initContainerStatuses: [{name: pico-agent, state: {running: {} } }, {name: shipper, ready: {{{Is(ready, "shipper")}}} }]
          containerStatuses: [{name: app, ready: {{{Is(ready, "app")}}} }]
        """);

    private static JsonObject Gated(JsonObject pod, string? status)
    {
        pod["spec"]!["readinessGates"] = new JsonArray(new JsonObject { ["conditionType"] = "example.com/warm" });
        if (status is not null)
            pod["status"]!["conditions"] = new JsonArray(new JsonObject { ["type"] = "example.com/warm", ["status"] = status });
        return pod;
    }

    private static string Is(string ready, string name) => ready.Split(' ').Contains(name) ? "true" : "false";
}

using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Pico.Kubernetes.Cache;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Auditing;

/// <summary>A pod that has lost its sidecar after injection is told so, and no other pod is.</summary>
public sealed class RemovedSidecarTests : IDisposable
{
    private const string Exposes = "pico.dev/endpoints: web/8080";

    private readonly FakeApiServer _api = new();

    public RemovedSidecarTests() => _api.Put("/api/v1/namespaces/shop", "{}");

    public void Dispose() => _api.Dispose();

    [Theory]
    [InlineData(Exposes, "pico-agent", true)]
    [InlineData(Exposes, "pico-agent", false)] // a copy by kubectl debug
    [InlineData("pico.dev/forward: 5432=acme-db", "pico-forward", true)]
    [InlineData("pico.dev/forward: 5432=acme-db", "pico-forward", false)]
    public async Task Pod_WithoutItsInjectedContainer_GetsAnEventThatBlamesNoVolume(string annotation, string container, bool keepsLabels)
    {
        var pod = WithoutInitContainers(annotation);
        if (!keepsLabels)
            pod["metadata"]!.AsObject().Remove("labels");
        _api.Put(InjectedPods.Path + "web", pod);
        await using var leader = new RunningLeader(_api, new());

        var message = await leader.EventAsync("web", "InjectionSkipped");

        Assert.Contains($"its container {container} was removed after injection", message, StringComparison.Ordinal);
        Assert.DoesNotContain("volume", message, StringComparison.Ordinal);
        Assert.Equal(0, leader.Metrics.MissedPods());
    }

    [Fact]
    public async Task PicoEndpoint_OfSuchAPod_SaysItInItsCondition()
    {
        var pod = WithoutInitContainers("pico.dev/inject: 'true'").Ready(_api.Now);
        pod["status"]!.AsObject().Remove("initContainerStatuses");
        _api.Put(InjectedPods.Path + "web", pod);
        _api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "web"));
        await using var leader = new RunningLeader(_api, new());

        Assert.Contains("Pod web: its container pico-agent was removed", await leader.ReadyAsync("False", "AgentsNotReady"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("injected")]
    [InlineData("renamed")]
    [InlineData("written by hand")]
    public void Pod_WithAnAgent_IsLeftAlone(string kind)
    {
        var pod = InjectedPods.Create("web", Exposes);
        if (kind == "renamed")
            pod["spec"]!["initContainers"]![0]!["name"] = "acme-pico-agent";
        if (kind == "written by hand")
            pod["spec"] = Manifests.Parse("{containers: [{name: app}, {name: agent}], volumes: [{name: pico-token, secret: {secretName: token}}]}");

        var kept = AgentPod.Of(KubernetesJson.Deserialize<V1Pod>(pod.ToJsonString()))!;

        Assert.False(kept.Wish.Asks);
        Assert.DoesNotContain("removed", kept.Trouble, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Exposes)]
    [InlineData($"{Exposes}, pico.dev/forward: 5432=acme-db")]
    public void CopyByKubectlDebug_WithItsSidecarsAndWithoutLabels_AsksForNothing(string annotations)
    {
        var pod = InjectedPods.Create("web", annotations);
        pod["metadata"]!.AsObject().Remove("labels");

        var kept = AgentPod.Of(KubernetesJson.Deserialize<V1Pod>(pod.ToJsonString()));

        Assert.True(kept is null or { Wish.Asks: false, ForwarderWish.Asks: false });
    }

    private static JsonObject WithoutInitContainers(string annotation)
    {
        var pod = InjectedPods.Create("web", annotation);
        pod["spec"]!["initContainers"] = new JsonArray(Manifests.Parse("name: other"));
        return pod;
    }
}

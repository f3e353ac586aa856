using System.Text.Json.Nodes;
using k8s.Models;
using Pico.Cli.Verbs;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources.Client;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Auditing;

/// <summary>What the controller says when annotations and running pods disagree.</summary>
public sealed class PodAdviceTests
{
    private const string Endpoints = "pico.dev/endpoints";
    private const string Forward = "pico.dev/forward";

    [Theory]
    [InlineData(Endpoints, "web/80", null, "was removed .* still exposes web/80")]
    [InlineData(Endpoints, "web/80", "web/8080", "was changed .* still exposes web/80\\.")]
    [InlineData(Endpoints, "web/80", "web/80?access=private", "still exposes web/80\\.")]
    [InlineData(Endpoints, null, "web/80", "does not expose web/80")]
    [InlineData(Forward, "5432=acme-db", null, "was removed .* still forwards 5432=acme-db")]
    [InlineData(Forward, "5432=acme-db", "5432=acme-db,5433=bolt-db", "was changed .* still forwards 5432=acme-db\\.")]
    public async Task Annotation_EditedOnARunningPod_GetsAWarning(string name, string? before, string? after, string expected)
    {
        using var api = new FakeApiServer();
        var pod = InjectedPods.Create("web", before is null ? "pico.dev/inject: 'true'" : $"{name}: '{before}'");
        var exposed = Read(pod).EndpointIds;
        api.Put(InjectedPods.Path + "web", pod);
        await using var leader = new RunningLeader(api, new());

        var annotations = pod["metadata"]!["annotations"]!.AsObject();
        annotations.Remove(name);
        if (after is not null)
            annotations[name] = after;
        api.Put(InjectedPods.Path + "web", pod);

        Assert.Matches($"{expected}.*Recreate the pod", await leader.EventAsync("web", "AnnotationChanged"));
        Assert.Equal(exposed, Read(pod).EndpointIds);
    }

    [Theory]
    [InlineData("pico.dev/inject", "true")]
    [InlineData(Endpoints, " Web/80, api/81 ")]
    [InlineData(Endpoints, "web/80?health=/$(a)")]
    [InlineData(Forward, " 5432=Acme-DB, 8443=acme-net/wiki.corp:443,15432=*")]
    public void Annotation_ThatIsUnchanged_GetsNoSuchWarning(string name, string value) =>
        Assert.Empty(Read(InjectedPods.Create("web", $"{name}: '{value}'", rules: ControllerVerb.AgentOptions)).Drift);

    [Theory]
    [InlineData("pico.dev/inject: 'true'", Endpoints, "web/99999")]
    [InlineData("pico.dev/inject: 'true'", Endpoints, "")]
    [InlineData($"{Forward}: 5432=acme-db", Forward, "80=acme-web,5432=acme-db,nonsense")]
    public void InvalidAnnotation_OfAPodThatAnEarlierReleaseHasAdmitted_GetsNoSuchWarning(string applied, string name, string value)
    {
        var pod = InjectedPods.Create("web", applied);
        pod["metadata"]!["annotations"]![name] = value;
        pod["metadata"]!["annotations"]!["pico.dev/problems"] = $"{name}: not valid";

        Assert.Empty(Read(pod).Drift);
    }

    [Fact]
    public async Task Selector_WithoutAgents_TellsTheCausesApart()
    {
        const string Template = "{metadata: {labels: {app: orders}, annotations: {pico.dev/inject: 'true'}}, spec: {containers: [{name: app}]}}";
        const string Deployment = "/apis/apps/v1/namespaces/shop/deployments/web";
        using var api = new FakeApiServer();
        api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "orders"));
        api.Put(Deployment + "-other", Manifests.Parse($"spec: {{replicas: 0, template: {Template.Replace("orders", "other", StringComparison.Ordinal)} }}"));
        await using var leader = new RunningLeader(api, new());
        await SaysAsync("No pod matches spec.selector");

        api.Put(Deployment, Manifests.Parse($"spec: {{replicas: 0, template: {Template} }}"));
        await SaysAsync("The Deployment web has 0 replicas");
        api.Put(Deployment, Manifests.Parse($"spec: {{replicas: 1, template: {Template} }}"));
        await SaysAsync("kubectl describe deployment web --namespace shop");
        api.Put(InjectedPods.Path + "web-1", Manifests.Parse(Template));
        await SaysAsync("The pod web-1 requests an agent, but was created without one");
        api.Remove(InjectedPods.Path + "web-1");
        api.Remove(Deployment);
        await SaysAsync("No pod matches spec.selector");

        Task SaysAsync(string text) =>
            Eventually.TrueAsync(async () => (await leader.ReadyAsync("False", "NoAgents")).Contains(text, StringComparison.Ordinal), text);
    }

    private static AgentPod Read(JsonObject pod) => AgentPod.Of(KubeJson.Deserialize<V1Pod>(pod.ToJsonString()))!;
}

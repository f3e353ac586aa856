using System.Text.Json.Nodes;
using k8s.Models;
using Pico.Cli.Settings;
using Pico.Cli.Verbs;
using Pico.Kubernetes;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Resources.Client;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Resources;

/// <summary>Endpoint IDs that begin with <c>$(CLUSTER_NAME)-</c>.</summary>
public sealed class ClusterNameTests : IDisposable
{
    private const string Endpoints = "/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/";
    private const string Longest = "a234567890123456789012345678901234567890123456789012345678901";
    private const string Misplaced = "$(CLUSTER_NAME) is replaced only at the start of an endpoint ID";

    private readonly FakeApiServer _api = new();

    public void Dispose() => _api.Dispose();

    [Theory]
    [InlineData("edge", "$(CLUSTER_NAME)-web/8080", "edge-web/8080")]
    [InlineData("edge", " catalog/80, $(CLUSTER_NAME)-web/81 ,$(CLUSTER_NAME)-db/tcp://db:5432", "catalog/80,edge-web/81,edge-db/tcp://db:5432")]
    [InlineData("edge", "catalog/80, web/81", "catalog/80, web/81")]
    [InlineData(Longest, "$(CLUSTER_NAME)-a/80", $"{Longest}-a/80")]
    public void Annotation_GivesTheAgentTheRealIds_AndStaysAsWritten(string name, string annotation, string expected)
    {
        var pod = Inject(name, annotation);

        Assert.Equal(expected, AnnotationDrift.EndpointsOf(pod));
        Assert.Equal(annotation, pod.GetAnnotation("pico.dev/endpoints"));
        Assert.Null(pod.GetAnnotation("pico.dev/problems"));
        Assert.Empty(AgentPod.Of(pod, new(name))!.Drift);
    }

    [Fact]
    public void Annotation_InAClusterThatHasLostItsName_GetsOneMessage_AndExposesNothing()
    {
        var pod = Inject("", "$(CLUSTER_NAME)-web/80,$(CLUSTER_NAME)-db/81");

        Assert.Matches("^[^;]*the chart's value clusterName is not set[^;]*$", pod.GetAnnotation("pico.dev/problems"));
        Assert.Empty(AnnotationDrift.EndpointsOf(pod));
        Assert.Empty(AgentPod.Of(pod, new(""))!.Drift);
    }

    [Theory]
    [InlineData("", "web-$(CLUSTER_NAME)/80", Misplaced)]
    [InlineData(Longest, "$(CLUSTER_NAME)-ab/80", "the ID has 64 characters, and the limit is 63")]
    [InlineData("edge", "web-$(CLUSTER_NAME)/80", Misplaced)]
    [InlineData("edge", "$(CLUSTER_NAME)/80", Misplaced)]
    [InlineData("edge", "$(CLUSTER_NAME)-$(CLUSTER_NAME)/80", Misplaced)]
    [InlineData("edge", "web/$(CLUSTER_NAME)-db:80", Misplaced)]
    [InlineData("edge", "$(CLUSTER_NAME)-Web:80", "use pico.dev/endpoints: \"$(CLUSTER_NAME)-web/80\"")]
    public void Annotation_WithAMistake_DeniesThePod_WithOneMessage(string name, string annotation, string message)
    {
        var result = Review(name, Pod(annotation));

        Assert.Equal(InjectionOutcome.Denied, result.Outcome);
        Assert.Contains(message, Assert.Single(result.Problems), StringComparison.Ordinal);
    }

    [Fact]
    public void Setting_WithThePlaceholder_StaysText_AlsoForTheKubelet_AndGetsAWarning()
    {
        var pod = Inject("edge", "$(CLUSTER_NAME)-web/80?health=/$(CLUSTER_NAME)");

        Assert.Equal("edge-web/80?health=/$$(CLUSTER_NAME)", pod.Spec.InitContainers[0].Env.Single(variable => variable.Name == "PICO_ENDPOINTS").Value);
        Assert.Contains(Misplaced, pod.GetAnnotation("pico.dev/problems"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("store-18")]
    [InlineData("")]
    public async Task Pod_OfAnEarlierName_IsToldToBeRecreated(string name)
    {
        _api.Put($"{InjectedPods.Path}web", KubeJson.Serialize(Inject("store-17", "$(CLUSTER_NAME)-web/80")));
        await using var leader = Lead(name);

        Assert.Matches("clusterName was changed.*still exposes store-17-web/80. Recreate the pod", await leader.EventAsync("web", "AnnotationChanged"));
    }

    [Fact]
    public async Task PicoEndpoints_FollowTheName_AndOnlyTheirStatusIsWritten()
    {
        _api.Put("/api/v1/namespaces/shop/services/db", """{"spec": {"ports": [{"port": 5432}]}}""");
        _api.Put($"{Endpoints}web", Manifests.ForPods("$(CLUSTER_NAME)-web", "web"));
        _api.Put($"{Endpoints}db", Manifests.ForService("$(CLUSTER_NAME)-db", "db", "5432"));

        foreach (var name in (string[])["store-17", "store-18"])
        {
            await using var leader = Lead(name);
            await _api.WaitAsync(_ => AgentsHave("configmaps", $"{name}-web") && AgentsHave("deployments", $"{name}-db/"), $"the agents have {name}");
            await _api.WaitAsync(_ => (string?)Status("web")?["claim"]?["endpointId"] == $"{name}-web", "the claim has the real ID");
            await _api.WaitAsync(_ => (string?)Status("db")?["url"] == $"https://{name}-db.example.com", "the URL has the real ID");
        }

        Assert.Equal("$(CLUSTER_NAME)-web", (string?)_api.Get($"{Endpoints}web")!["spec"]!["endpointId"]);
        Assert.Equal(_api.Count($"PATCH {Endpoints}web/status"), _api.Count($"PATCH {Endpoints}web"));

        bool AgentsHave(string kind, string id) => _api.Objects($"/shop/{kind}/").Any(found => found.ToJsonString().Contains(id, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Claim_OfAnUnseenReleaseWithAnotherName_IsLeftAlone()
    {
        const string Recorded = "status: {observedGeneration: 1, claim: {endpointId: hq-web, since: '2026-01-01T00:00:00Z'}}";
        _api.Put("/api/v1/namespaces/shop/configmaps/pico-agent-endpoints", Manifests.Parse("metadata: {labels: {pico.dev/release: unseen}}"));
        _api.Put($"{Endpoints}web", Manifests.ForPods("$(CLUSTER_NAME)-web", "web", more: Recorded));
        _api.Put($"{Endpoints}first", Manifests.ForPods("first", "web"));
        await using var leader = new RunningLeader(_api, new() { Workers = 1 });
        await _api.WaitAsync(_ => Status("first")?["claim"] is not null, "the leader is at work");

        _api.Put($"{Endpoints}later", Manifests.ForPods("later", "web"));
        await _api.WaitAsync(_ => Status("later")?["claim"] is not null, "it has passed all earlier resources");

        Assert.Equal("hq-web", (string?)Status("web")!["claim"]!["endpointId"]);
    }

    [Fact]
    public async Task PicoEndpoint_ConflictsWithOneThatWritesTheSameIdInFull()
    {
        _api.Put($"{Endpoints}first", Manifests.ForPods("edge-web", "web"));
        _api.Put($"{Endpoints}second", Manifests.ForPods("$(CLUSTER_NAME)-web", "web"));
        await using var leader = Lead("edge");

        Assert.Contains("first already has the endpoint ID \"edge-web\"", await leader.EventAsync("second", "Conflict"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "$(CLUSTER_NAME)-web", "the chart's value clusterName is not set")]
    [InlineData(Longest, "$(CLUSTER_NAME)-web", $"with the clusterName {Longest}, the ID has 65 characters")]
    [InlineData("edge", "web-$(CLUSTER_NAME)", Misplaced)]
    public async Task PicoEndpoint_WithAMistake_GetsOneMessage(string name, string id, string expected)
    {
        _api.Put($"{Endpoints}web", Manifests.ForPods(id, "web"));
        await using var leader = Lead(name);

        var message = await leader.EventAsync("web", "Invalid");

        Assert.StartsWith($"spec.endpointId is \"{id}\": {expected}", message, StringComparison.Ordinal);
        Assert.DoesNotContain(';', message);
    }

    [Theory]
    [InlineData(Longest, true)]
    [InlineData("17", true)]
    [InlineData($"{Longest}2", false)]
    [InlineData("Edge", false)]
    [InlineData("edge-", false)]
    [InlineData("edge.example", false)]
    public void Option_TakesOnlyNamesThatCanBeginAnId(string name, bool isValid) =>
        Assert.Equal(isValid, ControllerSettings.Definitions.Check("cluster-name", name) is null);

    [Fact]
    public void Option_BesideServers_IsRefused()
    {
        Assert.Equal("cluster-name", Assert.Single(ControllerOptionsRules.Check(new() { ClusterName = "edge" })).Name);
        Assert.Empty(ControllerOptionsRules.Check(new() { ClusterName = "edge", HasLocalServers = false }));
    }

    private static JsonObject Pod(string annotation) =>
        Manifests.Parse($"metadata: {{annotations: {{pico.dev/endpoints: '{annotation}'}} }}\nspec: {{containers: [{{name: app}}]}}");

    private static InjectionResult Review(string name, JsonObject pod) =>
        new PodInjector(new(), new([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef", new(name)).Inject(pod, "shop");

    private static V1Pod Inject(string name, string annotation) =>
        KubeJson.Deserialize<V1Pod>(Rfc6902.Apply(Pod(annotation), Review(name, Pod(annotation)).Patch!).ToJsonString());

    private RunningLeader Lead(string name) => new(_api, new() { ClusterName = name, HasLocalServers = false, UrlTemplate = "https://{endpoint}.example.com" });

    private JsonNode? Status(string name) => _api.Get(Endpoints + name)?["status"];
}

using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.Endpoints;
using Pico.AgentCommands.Endpoints;
using Pico.Core.Endpoints;
using Pico.Kubernetes.Controller;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Endpoints;

/// <summary>
/// The servers cannot read a workload cluster's PicoEndpoints, so its agents must register the <c>access</c>. A real agent reads what the controller writes.
/// </summary>
public sealed class WorkloadAccessTests : IDisposable
{
    private const string ConfigMap = "/api/v1/namespaces/shop/configmaps/pico-agent-endpoints";
    private const string Deployment = "/apis/apps/v1/namespaces/shop/deployments/pico-agent-orders";
    private const string Pod = InjectedPods.Path + "web";
    private const string OfPods = "selector: {matchLabels: {app: web}}, port: 8080";
    private const string OfService = "serviceRef: {name: web, port: 80}";

    private readonly FakeApiServer _api = new();
    private readonly TempFolder _folder = new();

    public WorkloadAccessTests() => _api.Put("/api/v1/namespaces/shop/services/web", Manifests.Parse("spec: {ports: [{port: 80}]}"));

    private string? Restriction => (string?)_api.Get(Pod)!["metadata"]!["annotations"]?["pico.dev/restriction"];

    public void Dispose()
    {
        _api.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("orders/8080", OfPods + ", access: {token: true}", "token")]
    [InlineData("orders/8080?access=10.0.0.0/8", OfPods + ", access: {token: true}", "token+10.0.0.0/8")]
    [InlineData("orders/8080?access=token", OfPods, "token")]
    [InlineData("orders/8080", OfPods, "")]
    [InlineData("orders/8080", "selector: {matchLabels: {app: other}}, port: 80, access: {token: true}", "token")]
    [InlineData("orders/8080", OfService + ", access: {token: true}", "token")]
    [InlineData("orders/8080", OfPods + ", access: {networks: [nonsense]}", "nobody")]
    [InlineData("billing/8080", "selector: {matchLabels: {app: other}}, port: 80, access: {token: true}", "")]
    public async Task AnnotatedPod_GetsTheAccessOfAPicoEndpointWithItsId_AsInTheServerCluster(string annotation, string spec, string expected)
    {
        _api.Put(Pod, InjectedPods.Create("web", $"pico.dev/endpoints: '{annotation}'"));
        Apply(spec);
        await using var leader = Lead();
        await _api.WaitAsync(api => api.Get(ConfigMap) is not null, "the ConfigMap is written");

        var file = (string)_api.Get(ConfigMap)!["data"]!["endpoints.yaml"]!;

        Assert.Equal(expected, await RegisterAsync(annotation, file));
    }

    [Theory]
    [InlineData("pico")]
    [InlineData("renamed")]
    public async Task Uninstall_EndsTheResourcesEndpoints_KeepsAnAnnotatedPodsAccess_AndANewReleaseServesAgain(string successor)
    {
        const string Billing = "/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/billing";
        _api.Put(Pod, InjectedPods.Create("web", "pico.dev/endpoints: orders/8080"));
        Apply(OfService + ", access: {token: true}");
        _api.Put(Billing, Manifests.ForPods("billing", "web"));
        await using (Lead("pico"))
            await UntilServedAsync("pico");

        using (var cleanup = new ControllerCleanup(
            new() { Namespace = "pico", Release = "pico" }, "", _api.Connect(PacedClock.Shared), PacedClock.Shared, NullLogger.Instance))
        {
            await cleanup.RunAsync(TestContext.Current.CancellationToken);
        }

        Assert.Null(_api.Get(Deployment));
        Assert.DoesNotContain("billing", ReadFile(), StringComparison.Ordinal);
        Assert.Equal("token", await RegisterAsync("orders/8080", ReadFile()));

        await using var leader = Lead(successor);
        await UntilServedAsync(successor);
        Assert.Contains("access: \"token\"", ReadFile(), StringComparison.Ordinal);

        string ReadFile() => (string?)_api.Get(ConfigMap)?["data"]!["endpoints.yaml"] ?? "";

        Task UntilServedAsync(string release) => _api.WaitAsync(
            api => ReadFile().Contains("billing", StringComparison.Ordinal) && EndpointOfTemplate() is not null
                && Array.TrueForAll(api.Objects("/picoendpoints/"), endpoint => (string?)endpoint["status"]?["release"] == release),
            $"{release} serves both resources");
    }

    [Fact]
    public async Task AnnotatedPod_ThatTheResourceDoesNotSelect_IsTouchedSoThatItsKubeletRefreshesTheFile()
    {
        _api.Put(Pod, InjectedPods.Create("web", "pico.dev/endpoints: orders/8080"));
        await using var leader = Lead();

        Apply(OfService + ", access: {token: true}");

        await _api.WaitAsync(api => api.Get(Pod)!["metadata"]!["annotations"]!["pico.dev/config-hash"] is not null, "the pod is touched");
    }

    [Fact]
    public async Task Sidecar_UnderAControllerThatWritesNoRestriction_TakesTheAccessOfTheEntryThatSelectsIt() => Assert.Equal(
        "token", await RegisterAsync("orders/8080", "endpoints: [{id: orders, address: 9090, access: token, selector: {matchLabels: {app: web}}}]"));

    [Theory]
    [InlineData("", "orders", "token")]
    [InlineData(", access: {networks: [10.0.0.0/8]}", "orders", "token+10.0.0.0/8")]
    [InlineData("", "renamed", "token")]
    public async Task AgentOfAService_WhoseRolloutStalls_FollowsANarrowerAccess_AndItsWithdrawal(string before, string newId, string expected)
    {
        await using var leader = Lead();
        var flag = await StartAgentPodAsync(before);

        Apply(OfService + ", access: {token: true}", newId);
        await _api.WaitAsync(_ => Restriction is not null, "the pod is restricted");
        Assert.Equal(expected, await RegisterAsync(flag, Restriction!));

        Apply(OfService + before);
        await _api.WaitAsync(_ => Restriction is null, "the pod has its own rule again");
    }

    [Fact]
    public async Task AgentOfAService_WhoseRuleWidens_IsNotAnnotated()
    {
        await using var leader = Lead();
        var flag = await StartAgentPodAsync(", access: {token: true, networks: [10.0.0.0/8]}");

        Apply(OfService + ", access: {token: true}");
        await _api.WaitAsync(_ => EndpointOfTemplate() != flag, "the rollout begins");

        Assert.Equal(0, _api.Count($"PATCH {Pod}"));
    }

    [Fact]
    public async Task AgentOfAService_ThatCannotBeAnnotated_IsNamedInTheStatus()
    {
        await using var leader = new RunningLeader(_api, new() { HasLocalServers = false, CheckAgents = false, TouchPods = false });
        await StartAgentPodAsync("");

        Apply(OfService + ", access: {token: true}");

        await _api.WaitAsync(
            api => $"{api.Get(RunningLeader.Orders)!["status"]}".Contains("Pod web still admits clients", StringComparison.Ordinal), "the status warns");
    }

    private RunningLeader Lead(string release = "") => new(_api, new() { Release = release, HasLocalServers = false, CheckAgents = false });

    private void Apply(string spec, string id = "orders") => _api.Put(RunningLeader.Orders, Manifests.Parse($"spec: {{endpointId: {id}, {spec} }}"));

    private string? EndpointOfTemplate() => (string?)_api.Get(Deployment)?["spec"]!["template"]!["spec"]!["containers"]![0]!["env"]!.AsArray()
        .Single(variable => (string?)variable!["name"] == "PICO_ENDPOINTS")!["value"];

    /// <summary>Makes one pod from the Deployment's template, and returns its agent's endpoint.</summary>
    private async Task<string> StartAgentPodAsync(string access)
    {
        Apply(OfService + access);
        await _api.WaitAsync(_ => EndpointOfTemplate() is not null, "the Deployment is applied");
        _api.Put(Pod, (JsonObject)_api.Get(Deployment)!["spec"]!["template"]!.DeepClone());
        return EndpointOfTemplate()!;
    }

    /// <summary>Runs an agent as the kubelet would, and returns the rule that it registers.</summary>
    private async Task<string> RegisterAsync(string flag, string file)
    {
        var flags = EndpointSpecParser.Parse([flag], []);
        var (path, labels) = (_folder.Write("endpoints.yaml", file), _folder.Write("labels", "app=\"web\""));
        await using var node = new TestNode();
        await using var agent = new RunningAgent(new()
        {
            Servers = [node.Url],
            Connections = 1,
            Endpoints = flags,
            Source = EndpointsFile.Open(path, labels, flags, PacedClock.Shared, NullLoggerFactory.Instance),
        });
        var (_, handler) = await node.NextTunnelAsync(TestContext.Current.CancellationToken);
        var registration = await handler.Registered.Reader.ReadAsync(TestContext.Current.CancellationToken);
        Assert.Equal(flags[0].Id, registration.EndpointId);
        Assert.True(EndpointPolicy.TryParse(registration.Policy, out var policy, out _));
        return $"{policy.Access}";
    }
}

using System.Net;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Endpoints.ServiceAgents;

/// <summary>The agents of a Service on today's Kubernetes.</summary>
public sealed class GatewayTests : IDisposable
{
    private const string Budgets = "/apis/policy/v1/namespaces/shop/poddisruptionbudgets/";
    private const string Slices = "/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices/";
    private const string Deployment = "/apis/apps/v1/namespaces/shop/deployments/pico-agent-orders";

    private readonly FakeApiServer _api = new();

    public GatewayTests()
    {
        _api.Put("/api/v1/namespaces/shop/services/web", Manifests.Parse("spec: {selector: {app: web}, ports: [{port: 80}]}"));
        _api.Put(RunningLeader.Orders, Manifests.ForService("orders", "web", "80"));
    }

    public void Dispose() => _api.Dispose();

    [Fact]
    public async Task Agents_AreTwo_WithABudgetThatGoesWithTheirDeployment()
    {
        await using var leader = new RunningLeader(_api, new());

        await leader.ReadyAsync("False", "NoAgents");

        var (deployment, budget) = (_api.Get(Deployment)!, _api.Get(Budgets + "pico-agent-orders")!);
        Assert.Equal((2, 1), ((int)deployment["spec"]!["replicas"]!, (int)budget["spec"]!["maxUnavailable"]!));
        Assert.Equal($"{deployment["spec"]!["selector"]}", $"{budget["spec"]!["selector"]}");
        Assert.Equal($"{deployment["metadata"]!["uid"]}", $"{budget["metadata"]!["ownerReferences"]![0]!["uid"]}");
    }

    [Theory]
    [InlineData("mine", "{pico.dev/agent: gateway}", 1)]
    [InlineData("pico-agent-orders", "{app: web}", 1)]
    [InlineData("mine", "{app: web}", 2)]
    public async Task Budget_OfTheUser_IsLeftAlone_AndNeverGetsASecondForTheSamePods(string name, string labels, int budgets)
    {
        _api.Put(Budgets + name, Manifests.Parse($"spec: {{minAvailable: 1, selector: {{matchLabels: {labels} }} }}"));
        await using var leader = new RunningLeader(_api, new());

        await leader.ReadyAsync("False", "NoAgents");

        Assert.Equal(budgets, _api.Objects(Budgets).Length);
        Assert.Null(_api.Get(Budgets + name)!["spec"]!["maxUnavailable"]);
    }

    [Fact]
    public async Task Agents_OfManyServices_ListNoPicoEndpoints_AndEachOthersBudgetsOnlyOnce()
    {
        for (var n = 0; n < 10; n++)
            _api.Put($"{RunningLeader.Orders}-{n}", Manifests.ForService($"orders-{n}", "web", "80"));
        await using var leader = new RunningLeader(_api, new() { Workers = 1 }, new TestClock());

        await _api.WaitAsync(api => api.Objects(Budgets).Length == 11, "each Deployment has its budget");

        Assert.Equal(1, _api.Count($"GET {Budgets.TrimEnd('/')}?limit="));
        Assert.Equal(0, _api.Count("GET /apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints"));
    }

    [Theory]
    [InlineData("mine", "{}", "{pico.dev/agent: gateway}", false)]
    [InlineData("pico-agent-later", "{}", "{app: web}", false)]
    [InlineData("copy", "{app.kubernetes.io/managed-by: pico-controller}", "{pico.dev/agent: gateway}", true)]
    public async Task Budget_OfTheUser_IsSeenByADeploymentThatSharesAList(string name, string labels, string selector, bool isOlder)
    {
        var budget = Manifests.Parse($"metadata: {{labels: {labels} }}\nspec: {{minAvailable: 1, selector: {{matchLabels: {selector} }} }}");
        if (isOlder)
            _api.Put(Budgets + name, budget);
        await using var leader = new RunningLeader(_api, new(), new TestClock());
        await leader.ReadyAsync("False", "NoAgents");

        var later = RunningLeader.Orders.Replace("orders", "later", StringComparison.Ordinal);
        _api.Put(Budgets + name, budget);
        _api.Put(later, Manifests.ForService("later", "web", "80"));
        await _api.WaitAsync(api => api.Get(later)!["status"]?["conditions"] is not null, "the second resource has agents");

        Assert.NotNull(_api.Get(Deployment.Replace("orders", "later", StringComparison.Ordinal)));
        Assert.Equal(0, _api.Count($"PATCH {Budgets}pico-agent-later"));
    }

    [Fact]
    public async Task Budget_ThatTheUserCopies_ReplacesPicosWithTheNextChange()
    {
        var clock = new TestClock();
        await using var leader = new RunningLeader(_api, new(), clock);
        await leader.ReadyAsync("False", "NoAgents");
        var own = _api.Get(Budgets + "pico-agent-orders")!;
        var copy = $"metadata: {{labels: {own["metadata"]!["labels"]!.ToJsonString()} }}\nspec: {own["spec"]!.ToJsonString()}";

        clock.Advance(TimeSpan.FromSeconds(2));
        _api.Put(Budgets + "copy", Manifests.Parse(copy));
        _api.Put(RunningLeader.Orders, Manifests.ForService("orders-renamed", "web", "80"));

        await _api.WaitAsync(api => api.Get(Budgets + "pico-agent-orders") is null, "Pico's budget is deleted");
        Assert.NotNull(_api.Get(Budgets + "copy"));
    }

    [Fact]
    public async Task Agents_WhereTheControllerMayNotMakeBudgets_RunAllTheSame()
    {
        _api.Intercept = static r => r.RequestUri!.AbsolutePath.StartsWith("/apis/policy/", StringComparison.Ordinal)
            ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "Forbidden")
            : null;
        await using var leader = new RunningLeader(_api, new());

        await leader.ReadyAsync("False", "NoAgents");

        Assert.NotNull(_api.Get(Deployment));
    }

    [Theory]
    [InlineData("type: ExternalName, externalName: db.example.test")]
    [InlineData("clusterIP: None")]
    public async Task Service_WithoutPorts_TakesANumberButNoName(string spec)
    {
        _api.Put("/api/v1/namespaces/shop/services/web", Manifests.Parse($"spec: {{ {spec} }}"));
        await using var leader = new RunningLeader(_api, new());

        await leader.ReadyAsync("False", "NoAgents");
        Assert.Contains("web.shop.svc:80", _api.Get(Deployment)!.ToJsonString(), StringComparison.Ordinal);

        _api.Put(RunningLeader.Orders, Manifests.ForService("orders", "web", "http"));
        Assert.Contains("the port must be specified by number", await leader.ReadyAsync("False", "PortNotFound"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Service_HasAReadyPod_IfAnyOfItsOwnSlicesHas()
    {
        _api.Put(Slices + "web-1", Manifests.Slice("web", isReady: false));
        _api.Put(Slices + "web", Manifests.Slice("other", isReady: true));
        await using var leader = new RunningLeader(_api, new());
        await leader.ReadyAsync("False", "NoEndpoints");

        _api.Put(Slices + "web-2", Manifests.Slice("web", isReady: true));
        await leader.ReadyAsync("False", "NoAgents");
        _api.Remove(Slices + "web-2");
        await leader.ReadyAsync("False", "NoEndpoints");

        Assert.Equal(0, _api.Count("GET /api/v1/endpoints"));
    }
}

using Pico.Agent.Endpoints;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Fixtures.Server;
using TestService = Pico.Tests.Fixtures.Agent.TestService;

namespace Pico.Tests.Kubernetes.Endpoints;

/// <summary>What the controller makes of <c>access.clients</c>, and of tokens that no server can verify.</summary>
public sealed class AccessClientsTests : IDisposable
{
    private const string Clients = "  access: {clients: [jobs/sync]}";

    private readonly FakeApiServer _api = new();

    public void Dispose() => _api.Dispose();

    [Fact]
    public async Task Clients_AreAccepted_AndAgentsAreToldToRequireAToken()
    {
        _api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "web", more: Clients));
        await using var leader = Lead();

        Assert.Contains("Only the ServiceAccounts in spec.access.clients", await leader.EventAsync("orders", "Accepted"), StringComparison.Ordinal);
        await leader.ReadyAsync("False", "NoAgents");
        var file = (string)_api.Get("/api/v1/namespaces/shop/configmaps/pico-agent-endpoints")!["data"]!["endpoints.yaml"]!;
        Assert.Contains("access: \"token\"", file, StringComparison.Ordinal);
        Assert.DoesNotContain("jobs/sync", file, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "has no effect in a workload cluster")]
    [InlineData(true, "set auth.serviceAccounts.enabled")]
    public async Task Clients_InAReleaseThatCannotHonorThem_AreInvalid(bool hasServers, string expected)
    {
        _api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "web", more: Clients));
        await using var leader = new RunningLeader(_api, new() { HasLocalServers = hasServers });

        Assert.Contains(expected, await leader.EventAsync("orders", "Invalid"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Token_OnServersWithoutAClientKey_IsNotReady_UntilClientsAreListed()
    {
        await using var server = await TestServer.StartAsync();
        using var service = new TestService { Serve = TestService.EchoAsync };
        await using var agent = StartAgent(server, service);
        _api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "web", more: "  access: {token: true}"));
        await using var leader = Lead();

        Assert.Contains("set auth.clients, or list ServiceAccounts", await leader.ReadyAsync("False", "NoClientKeys"), StringComparison.Ordinal);
        Assert.Contains("The pod gets no requests for orders", await leader.EventAsync("web", "NoClientKeys"), StringComparison.Ordinal);

        _api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "web", more: Clients));

        await leader.ReadyAsync("True", "AgentsReady");
    }

    [Fact]
    public async Task Token_OnKeylessServersOfAnotherCluster_IsOnlyADoubt()
    {
        await using var server = await TestServer.StartAsync();
        using var service = new TestService { Serve = TestService.EchoAsync };
        await using var agent = StartAgent(server, service);
        _api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "web", more: "  access: {token: true}"));
        await using var leader = new RunningLeader(_api, new() { HasLocalServers = false });

        Assert.Contains("the servers have no key to verify one", await leader.ReadyAsync("True", "NotVerified"), StringComparison.Ordinal);
    }

    private RunningAgent StartAgent(TestServer server, TestService service)
    {
        var agent = new RunningAgent(new()
        {
            Servers = [new($"ws://{server.Server.UpstreamAddress}")],
            Connections = 1,
            GracePeriod = TimeSpan.Zero,
            Endpoints = EndpointSpecParser.Parse([$"orders/127.0.0.1:{service.Port}?access=token"], []),
            BindAddress = "127.0.0.1:0",
        });
        var pod = InjectedPods.Create("web", "pico.dev/endpoints: 'orders/8080?access=token'", agent.Agent.LocalAddress!.Port);
        _api.Put(InjectedPods.Path + "web", pod.Ready(_api.Now));
        return agent;
    }

    private RunningLeader Lead() => new(_api, new ControllerOptions { Agent = { ClientAudience = "clients" } });
}

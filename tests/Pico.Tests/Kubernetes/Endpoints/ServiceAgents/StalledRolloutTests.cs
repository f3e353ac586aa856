using System.Text.Json.Nodes;
using Pico.Agent.Endpoints;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Endpoints.ServiceAgents;

/// <summary>After an upgrade with a wrong value, the condition Ready names the cause. The old and the new agent are real.</summary>
public sealed class StalledRolloutTests : IAsyncDisposable
{
    private readonly FakeApiServer _api = new();
    private readonly TestNode _server = new() { Judge = registration => registration.EndpointId == "edge-kube" ? null : "not yours" };
    private readonly TestService _service = new() { Serve = TestService.EchoAsync };
    private readonly RunningAgent _old;

    public StalledRolloutTests()
    {
        _api.Put("/api/v1/namespaces/shop/services/kubernetes", Manifests.Parse("spec: {ports: [{port: 443}]}"));
        _api.Put(RunningLeader.Orders, Manifests.ForService("$(CLUSTER_NAME)-kube", "kubernetes", "443"));
        _old = Start(_server.Url, "edge-kube");
        // The old pod comes first by name.
        PutPod("a", "old", _old);
    }

    public async ValueTask DisposeAsync()
    {
        await _old.DisposeAsync();
        await _server.DisposeAsync();
        _service.Dispose();
        _api.Dispose();
    }

    [Fact]
    public async Task WrongName_IsNamed_ThoughNoAgentHasTheId()
    {
        await using var agent = Start(_server.Url, "egde-kube");
        PutPod("b", "new", agent);
        await using var leader = Lead("egde");

        await AssertStalledAsync(leader, "False", "RegistrationRefused", "egde-kube: not yours.*clusterName");
    }

    [Fact]
    public async Task MissingCa_IsNamed()
    {
        using var authority = new TestAuthority("private");
        using var certificate = authority.Issue("127.0.0.1");
        await using var secured = new TestNode { Tls = new() { ServerCertificateContext = TestTls.Context(certificate) } };
        await using var agent = Start(secured.Url, "edge-kube");
        PutPod("b", "new", agent);
        await using var leader = Lead("edge");

        await AssertStalledAsync(leader, "True", "AgentsReady", "certificate.*injector.agent.config.server-tls.ca");
    }

    [Fact]
    public async Task TlsForAServiceWithoutIt_IsNamed()
    {
        using var plain = new TestService { Serve = socket => socket.SendAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray()) };
        await using var agent = Start(_server.Url, plain.Spec("edge-kube") with { Tls = TlsSettings.Default });
        PutPod("b", "new", agent);
        await using var leader = Lead("edge");

        await AssertStalledAsync(leader, "True", "AgentsReady", "does not speak TLS.*spec.protocol");
    }

    [Fact]
    public async Task WrongUrl_IsNamed_AlsoBesideANewPodThatHasNotStarted()
    {
        await using var agent = Start(new Uri("ws://127.0.0.1:1"), "edge-kube");
        PutPod("a2", "new", agent: null, waiting: "ContainerCreating");
        PutPod("b", "new", agent);
        await using var leader = Lead("edge");

        await AssertStalledAsync(leader, "True", "AgentsReady", "127.0.0.1:1.*NetworkPolicies.*injector.agent.server");
    }

    [Fact]
    public async Task ImageThatCannotBePulled_IsNamed()
    {
        PutPod("b", "new", agent: null, waiting: "ImagePullBackOff");
        await using var leader = Lead("edge");

        await AssertStalledAsync(leader, "True", "AgentsReady", "the agent image pico-agent:new cannot be pulled");
    }

    [Fact]
    public async Task MissingPriorityClass_IsNamed()
    {
        const string Path = "/apis/apps/v1/namespaces/shop/deployments/pico-agent-orders";
        await using var leader = Lead("edge");
        await leader.ReadyAsync("True", "AgentsReady");

        var deployment = _api.Get(Path)!;
        deployment["status"] = Manifests.Parse("conditions: [{type: ReplicaFailure, status: 'True', message: no PriorityClass with name high was found}]");
        _api.Put(Path, deployment);

        await Eventually.TrueAsync(async () => (await leader.ReadyAsync("True", "AgentsReady")).Contains("no PriorityClass", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("edge-kube", "True", "AgentsReady")]
    [InlineData("refused", "False", "AgentsNotReady")]
    public async Task PodThatWaitsForTheCaOfItsService_NamesTheObjectAndTheKey_WhetherOrNotTheOldAgentServes(string oldId, string status, string reason)
    {
        var resource = _api.Get(RunningLeader.Orders)!;
        resource["spec"]!["endpointId"] = oldId;
        resource["spec"]!["protocol"] = "HTTPS";
        resource["spec"]!["tls"] = Manifests.Parse("caCertificateRefs: [{kind: Secret, name: misspelt}]");
        _api.Put(RunningLeader.Orders, resource);
        await using var old = Start(_server.Url, oldId);
        PutPod("a", "old", old);
        PutPod("b", "new", agent: null, waiting: "ContainerCreating");
        await using var leader = Lead("edge");

        Assert.Matches("od b: .*the Secret misspelt exists in this namespace and has the key ca.crt", await leader.ReadyAsync(status, reason));
    }

    private static async Task AssertStalledAsync(RunningLeader leader, string status, string reason, string cause)
    {
        var pattern = $"The rollout is waiting for pod b: .*{cause}";
        Assert.Matches(pattern, await leader.EventAsync("orders", "RolloutBlocked"));
        Assert.Matches(pattern, await leader.ReadyAsync(status, reason));
    }

    private RunningLeader Lead(string name) => new(_api, new() { ClusterName = name, HasLocalServers = false });

    private RunningAgent Start(Uri server, string endpointId) => Start(server, _service.Spec(endpointId));

    private static RunningAgent Start(Uri server, EndpointSpec endpoint) => new(new()
    {
        Servers = [server],
        Connections = 1,
        GracePeriod = TimeSpan.Zero,
        Endpoints = [endpoint],
        BindAddress = "127.0.0.1:0",
    });

    private void PutPod(string name, string revision, RunningAgent? agent, string waiting = "")
    {
        var uid = _api.Get(RunningLeader.Orders)!["metadata"]!["uid"];
        var port = agent?.Agent.LocalAddress!.Port ?? 8004;
        var pod = Manifests.Sidecar("orders", isReady: revision == "old");
        pod["metadata"]!["labels"] = Manifests.Parse($"{{pico.dev/agent: gateway, pico.dev/endpoint-uid: {uid}, pod-template-hash: {revision}}}");
        pod["spec"] = Manifests.Parse($"containers: [{{name: pico-agent, image: 'pico-agent:{revision}', ports: [{{containerPort: {port}}}]}}]");
        pod["status"]!["podIP"] = "127.0.0.1";
        if (agent is null)
            pod["status"]!["containerStatuses"]![0]!["state"] = new JsonObject { ["waiting"] = new JsonObject { ["reason"] = waiting } };
        _api.Put(InjectedPods.Path + name, pod);
    }
}

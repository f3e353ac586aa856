using System.Net;
using System.Text.Json.Nodes;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Endpoints.ServiceAgents;

/// <summary>An upgrade that loses <c>clusterName</c> keeps the agents that work, but never an access that the spec has ended.</summary>
public sealed class LostClusterNameTests : IDisposable
{
    private const string Endpoint = RunningLeader.Orders;
    private const string Deployment = "/apis/apps/v1/namespaces/shop/deployments/pico-agent-orders";
    private const string ConfigMap = "/api/v1/namespaces/shop/configmaps/pico-agent-endpoints";
    private const string Remote = "wss://agents.example.com";
    private const string Local = "ws://pico-upstream.pico.svc:8001";
    private const string TooLong = "a234567890123456789012345678901234567890123456789012345678901";

    private readonly FakeApiServer _api = new();

    public void Dispose() => _api.Dispose();

    [Theory]
    [InlineData("", Deployment)]
    [InlineData(TooLong, Deployment)]
    [InlineData("", ConfigMap)]
    public async Task Agents_WithoutAUsableName_StayAcrossRestartsAndTheRollback(string name, string agents)
    {
        await InstallAsync(agents);
        var (written, claim) = (_api.Get(agents)!.ToJsonString(), Claim());

        await using (var leader = Lead(name, server: "wss://forgotten.example.com"))
        {
            Assert.Matches("clusterName.*the agents keep the ID edge-kube", await leader.EventAsync("orders", "Invalid"));
            Assert.Equal("False", Condition("Accepted")?["status"]?.ToString());
        }

        _api.Put("/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/rival", Manifests.ForPods("edge-kube", "rival"));
        await using (var restarted = Lead(name))
            await restarted.EventAsync("rival", "Conflict");
        await using (Lead("edge"))
            await UntilAsync("Accepted", "True");

        Assert.Equal(written, _api.Get(agents)?.ToJsonString());
        Assert.Equal(claim, Claim());
        Assert.Equal("$(CLUSTER_NAME)-kube", (string?)_api.Get(Endpoint)!["spec"]!["endpointId"]);
    }

    [Theory]
    [InlineData(Deployment, true)]
    [InlineData(Deployment, false)]
    [InlineData(ConfigMap, true)]
    [InlineData(ConfigMap, false)]
    public async Task StricterAccess_WithoutAName_RemovesTheAgents(string agents, bool isControllerRunning)
    {
        await InstallAsync(agents);
        await using (Lead(""))
        {
            await UntilAsync("Accepted", "False");
            if (isControllerRunning)
            {
                RequireToken();
                await UntilGoneAsync(agents);
                return;
            }
        }

        RequireToken();
        await using (Lead(""))
            await UntilGoneAsync(agents);
    }

    [Theory]
    [InlineData(Deployment)]
    [InlineData(ConfigMap)]
    public async Task Deletion_WithoutAName_RemovesTheAgents(string agents)
    {
        await InstallAsync(agents);
        await using var leader = Lead("");
        await UntilAsync("Accepted", "False");

        _api.Remove(Endpoint);

        await UntilGoneAsync(agents);
    }

    [Fact]
    public async Task Edit_ThatNeverReachedTheAgents_DoesNotKeepThem()
    {
        await InstallAsync(Deployment);
        _api.Intercept = request => request.Method == HttpMethod.Patch && request.RequestUri!.AbsolutePath == Deployment
            ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "Forbidden")
            : null;
        RequireToken();
        await using (Lead("edge"))
            await UntilAsync("Programmed", "False");

        await using (Lead(""))
            await UntilGoneAsync(Deployment);
    }

    // With a release's own Service as the server, the pods get their settings as files.
    [Theory]
    [InlineData(Remote, "null", "{token: true}", false)]
    [InlineData(Remote, "{token: true, networks: [10.0.0.0/8]}", "{token: true, networks: [10.1.0.0/16]}", false)]
    [InlineData(Local, "{token: true, networks: [10.0.0.0/8]}", "{token: true, networks: [10.1.0.0/16]}", false)]
    [InlineData(Remote, "{token: true, networks: [10.0.0.0/8, 'fd00::/8']}", "{token: true, networks: [10.0.0.0/8, 'fd00::/8']}", true)]
    [InlineData(Local, "{token: true, networks: [10.0.0.0/8, 'fd00::/8']}", "{token: true, networks: [10.0.0.0/8, 'fd00::/8']}", true)]
    [InlineData(Remote, "{token: true, networks: [10.0.0.0/8]}", "{token: true}", true)]
    [InlineData(Remote, "null", "null", true)]
    public async Task StalledRollout_ThenNoName_KeepsTheAgentsUnlessAnOldPodHasALooserAccess(string server, string before, string after, bool stays)
    {
        await InstallAsync(Deployment);
        await ApplyAsync(server, before);
        _api.Put($"{InjectedPods.Path}old", _api.Get(Deployment)!["spec"]!["template"]!.ToJsonString());
        await ApplyAsync("wss://wrong.example.com", after);
        _api.Put($"{InjectedPods.Path}new", _api.Get(Deployment)!["spec"]!["template"]!.ToJsonString());

        await using var leader = Lead("");
        var message = await leader.EventAsync("orders", "Invalid");

        Assert.Equal(stays, _api.Get(Deployment) is not null);
        Assert.Equal(stays, message.Contains("the agents keep", StringComparison.Ordinal));

        async Task ApplyAsync(string url, string access)
        {
            Edit(spec => spec["access"] = access == "null" ? null : Manifests.Parse(access));
            await using var named = Lead("edge", url);
            await _api.WaitAsync(_ => IsObserved() && _api.Get(Deployment)!.ToJsonString().Contains(url, StringComparison.Ordinal), "the spec is applied");
        }

        bool IsObserved() => $"{Condition("Programmed")!["observedGeneration"]}" == $"{_api.Get(Endpoint)!["metadata"]!["generation"]}";
    }

    [Fact]
    public async Task Deployment_DeletedWithoutAName_IsNotReportedAsKept()
    {
        await InstallAsync(Deployment);
        await using var leader = Lead("");
        await UntilAsync("Accepted", "False");

        _api.Remove(Deployment);

        await _api.WaitAsync(_ => Condition("Accepted")?["message"]?.ToString().Contains("keep", StringComparison.Ordinal) == false, "nothing is kept");
        Assert.Null(_api.Get(Deployment));
    }

    [Fact]
    public async Task Id_WrittenInFullWithoutAName_KeepsTheSameDeployment()
    {
        await InstallAsync(Deployment);
        var written = _api.Get(Deployment)!.ToJsonString();
        await using var leader = Lead("");
        await UntilAsync("Accepted", "False");

        Edit(spec => spec["endpointId"] = "edge-kube");

        await UntilAsync("Accepted", "True");
        Assert.Equal(written, _api.Get(Deployment)?.ToJsonString());
    }

    private async Task InstallAsync(string agents)
    {
        const string Id = "$(CLUSTER_NAME)-kube";
        _api.Put("/api/v1/namespaces/shop/services/kubernetes", """{"spec": {"ports": [{"port": 443}]}}""");
        _api.Put(Endpoint, agents == Deployment ? Manifests.ForService(Id, "kubernetes", "443") : Manifests.ForPods(Id, "kube"));
        await using var leader = Lead("edge");
        await UntilAsync("Programmed", "True");
        await _api.WaitAsync(_ => _api.Get(Endpoint)!["status"]!["claim"] is not null, "the claim is recorded");
    }

    private RunningLeader Lead(string name, string server = Remote) =>
        new(_api, new ControllerOptions { ClusterName = name, HasLocalServers = false, Agent = { Server = server } });

    private void RequireToken() => Edit(spec => spec["access"] = new JsonObject { ["token"] = true });

    private void Edit(Action<JsonNode> change)
    {
        var endpoint = _api.Get(Endpoint)!;
        change(endpoint["spec"]!);
        _api.Put(Endpoint, endpoint);
    }

    private string Claim() => _api.Get(Endpoint)!["status"]!["claim"]!.ToJsonString();

    private JsonNode? Condition(string type) => _api.Get(Endpoint)?["status"]?["conditions"]?.AsArray().FirstOrDefault(c => (string?)c!["type"] == type);

    private Task UntilAsync(string type, string status) => _api.WaitAsync(_ => (string?)Condition(type)?["status"] == status, $"{type} is {status}");

    private Task UntilGoneAsync(string agents) => _api.WaitAsync(_ => _api.Get(agents) is null, "the agents are removed");
}

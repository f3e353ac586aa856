using System.Text.Json.Nodes;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Endpoints;

/// <summary>The controller drains the sidecar of a deleted pod that no kubelet stops, and no other.</summary>
public sealed class DeletedPodsTests : IDisposable
{
    private const string Key = "0123456789abcdef";
    private const string Drain = $"/drain/{Key}?for=agent";
    private const string Path = InjectedPods.Path + "db";

    private readonly FakeApiServer _api = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _api.Dispose();

    [Theory(Timeout = 60_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Pod_DeletedByForce_OrTerminatingOnALostNode_LosesItsRegistration(bool isForced)
    {
        await using var node = new TestNode();
        using var service = new TestService();
        await using var agent = await RunningAgent.StartAsync(
            new() { Servers = [node.Url], Connections = 1, Endpoints = [service.Spec("orders")], BindAddress = "127.0.0.1:0", DrainKey = Key });
        _api.Put(Path, Pod(agent.Agent.LocalAddress!.Port));
        await using var leader = await LeadAsync();

        if (isForced)
            _api.Remove(Path);
        else
            Edit(pod => LoseNode(Terminate(pod)));

        await Eventually.TrueAsync(() => agent.Agent.Tunnels.Sessions.All(session => session.Registrar.Count == 0))
            .WaitAsync(TestContext.Current.CancellationToken);
        Assert.False(agent.Run.IsCompleted);
    }

    [Theory]
    [InlineData("terminating")]
    [InlineData("lost node")]
    [InlineData("stopped and gone")]
    [InlineData("detached")]
    public async Task Pod_ThatItsKubeletStops_OrThatIsNotDeleted_IsLeftAlone(string change)
    {
        using var port = new ScriptedAgentPort();
        using var witness = new ScriptedAgentPort();
        _api.Put(Path, Pod(port.Port));
        _api.Put(Path + "-witness", Pod(witness.Port));
        await using var leader = await LeadAsync();

        Edit(change switch
        {
            "terminating" => pod => Terminate(pod),
            "lost node" => LoseNode,
            "stopped and gone" => pod => pod["status"]!["initContainerStatuses"]![0]!["state"] = Manifests.Parse("terminated: {exitCode: 0}"),
            _ => pod => pod["metadata"]!["labels"] = new JsonObject(),
        });
        if (change == "stopped and gone")
            _api.Remove(Path);
        _api.Remove(Path + "-witness");

        Assert.Equal(Drain, await witness.NextRequestAsync());
        await Assert.ThrowsAsync<TimeoutException>(() => port.NextRequestAsync().WaitAsync(TimeSpan.FromMilliseconds(200), PacedClock.Shared, Cancel));
    }

    [Fact]
    public async Task Agent_ThatDoesNotAnswer_IsAskedAgain()
    {
        var clock = new TestClock();
        using var port = new ScriptedAgentPort { Answer = "dark" };
        _api.Put(Path, Pod(port.Port));
        await using var leader = await LeadAsync(clock);

        _api.Remove(Path);
        Assert.Equal(Drain, await port.NextRequestAsync());

        var again = port.NextRequestAsync();
        await clock.RunUntilAsync(again, speed: 50);
        Assert.Equal(Drain, await again);
    }

    // It has no endpoint, so the controller does not check its agent.
    private static JsonObject Pod(int agentPort)
    {
        var pod = InjectedPods.Create("db", "pico.dev/inject: 'true'", agentPort).Ready(DateTimeOffset.UnixEpoch);
        pod["metadata"]!["annotations"]!.AsObject().Remove("pico.dev/inject");
        return pod;
    }

    private static JsonObject Terminate(JsonObject pod)
    {
        pod["metadata"]!["deletionTimestamp"] = "2026-01-01T00:00:00Z";
        return pod;
    }

    private static void LoseNode(JsonObject pod) =>
        pod["status"]!["conditions"] = Manifests.Parse("all: [{type: ContainersReady, status: 'True'}, {type: Ready, status: 'False'}]")["all"]!.DeepClone();

    private void Edit(Action<JsonObject> change)
    {
        var pod = _api.Get(Path)!;
        change(pod);
        _api.Put(Path, pod);
    }

    private async Task<RunningLeader> LeadAsync(TimeProvider? clock = null)
    {
        var leader = new RunningLeader(_api, new(), clock);
        await _api.WaitAsync(api => api.Get(Path)!["metadata"]!["annotations"]!["pico.dev/ready"] is not null, "the controller knows the pod");
        return leader;
    }
}

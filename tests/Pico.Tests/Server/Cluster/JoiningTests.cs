using System.Net;
using Pico.Server.Cluster;
using Pico.Server.Cluster.Members;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Cluster;

/// <summary>When a node that joins is ready, and when it is a member.</summary>
public sealed class JoiningTests
{
    private const string Key = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";
    private const string OtherKey = "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBA=";

    // For a node that binds its port again. On 127.0.0.1 another test or an outgoing connection could take the port in between.
    private const string OwnAddress = "127.0.177.1:0";

    private static readonly TimeSpan GossipRound = TimeSpan.FromMilliseconds(750);

    [Slow(OnlyWaits = true)]
    [Theory]
    [InlineData(Key, OtherKey, "has a different gossip key")]
    [InlineData(Key, "", "has a gossip key, but this server has none")]
    [InlineData("", Key, "has no gossip key, but this server has one")]
    public async Task Node_WhoseKeyDoesNotFit_IsNotReadyWhileTheOtherAnswers(string theirs, string own, string reason)
    {
        await using var cluster = await TestCluster.StartAsync(1, o => o.Cluster.Key = theirs);
        // Longer than a key check that times out, after which the node would serve alone.
        await using var node = await LaunchAsync([cluster[0].Server.ClusterAddress.ToString()], key: own, joinSeconds: 6);

        await node.StatusAsync(s => s.Nodes[0].Reason?.Contains(reason, StringComparison.Ordinal) == true);
        using var ready = await node.AdminAsync("/ready");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
        Assert.Contains(reason, await ready.Content.ReadAsStringAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);
        Assert.Equal("ready", (await cluster[0].StatusAsync()).Nodes[0].State);

        await cluster[0].DisposeAsync();
        await node.StatusAsync(s => s.Nodes[0] is { State: "ready", Reason: null });
    }

    [Fact]
    public async Task Node_ThatFindsOnlyItselfAndAProxyWithNobodyBehind_IsReadyAlone()
    {
        using var proxy = new Pico.Tests.Fixtures.Agent.TestService { Serve = socket => socket.DisconnectAsync(reuseSocket: false).AsTask() };
        await using var node = await LaunchAsync(["127.0.0.2", $"127.0.0.1:{proxy.Port}"], bind: "0.0.0.0:0", joinSeconds: 0);

        Assert.Single((await node.StatusAsync(s => s.Nodes[0].State == "ready")).Nodes);
    }

    [Fact]
    public async Task Member_WhoseMetadataHasNotArrived_IsShownAsStarting()
    {
        await using var cluster = await TestCluster.StartAsync(1, o => o.Cluster.Key = "");
        await using var member = await LiveNode.StartAsync("new", "127.0.179.1", 0, o => o with { Join = [cluster[0].Server.ClusterAddress.ToString()] });

        var status = await cluster[0].StatusAsync(s => s.Nodes is [_, { State: "starting" or "ready" }]);
        Assert.Equal("starting", status.Nodes[1].State);

        member.Node.Set(NodeFacts.Key, new NodeFacts("00", "test", "", Draining: false, "", null) { Ready = true }.Encode());
        await cluster[0].StatusAsync(s => s.Nodes is [_, { State: "ready", Software: "test" }]);
    }

    [Fact]
    public async Task Request_ToANodeThatHasJustStarted_WaitsForTheRoutes()
    {
        await using var site = await Site.StartAsync();
        await site.AddAgentAsync("web", await site.AddServiceAsync());
        using var http = new HttpClient { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };

        await using var node = await LaunchAsync([site.Cluster[0].Server.ClusterAddress.ToString()], key: site.Cluster.Key);

        Assert.Equal("service", await http.GetStringAsync($"http://{node.Server.ProxyAddress}/", TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task NodeWithoutJoinTargets_StartedAgainAfterACrash_KnowsTheRoutesWhenItIsReady()
    {
        await using var crashed = await LaunchAsync([], bind: OwnAddress);
        var address = crashed.Server.ClusterAddress.ToString();
        await using var other = await LaunchAsync([address], id: "other");
        await using var agent = await TestAgent.ConnectAsync(other);
        Assert.Null(await agent.RegisterAsync("db"));
        await crashed.StatusAsync(s => s.Endpoints.Count == 1);
        await crashed.DisposeAsync();

        var clock = new TestClock(PacedClock.Shared.GetUtcNow());
        await using var again = await LaunchAsync([], bind: address, time: clock);

        // The node hears of the other in its first round of waiting, and gives it one more round to tell its routes.
        await again.StatusAsync(s => s.Endpoints.Count == 1);
        for (var round = 0; round < 2; round++)
        {
            var pause = await clock.WhenTimerAsync(new(typeof(FirstNode), "WaitForFormerClusterAsync"));
            Assert.Equal(GossipRound, pause);
            Assert.NotEqual("ready", (await again.StatusAsync()).Nodes[0].State);
            clock.Advance(pause);
        }

        Assert.Single((await again.StatusAsync(s => s.Nodes[0].State == "ready")).Endpoints);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Node_WhoseClockWasSetBackAfterACrash_IsAMemberAgain(bool hasJoinTargets)
    {
        await using var crashed = await LaunchAsync([], bind: OwnAddress);
        var address = crashed.Server.ClusterAddress.ToString();
        await using var other = await LaunchAsync([address], id: "other");
        await other.StatusAsync(s => s.Nodes.Count(n => n.State == "ready") == 2);
        await crashed.DisposeAsync();
        using var log = new RecordingLogger();
        var began = PacedClock.Shared.GetTimestamp();

        await using var again = await LaunchAsync(hasJoinTargets ? [other.Server.ClusterAddress.ToString()] : [], bind: address, log: log, time: new ClockBehind());

        var self = (await again.StatusAsync(s => s.Nodes.Count(n => n.State == "ready") == 2)).Nodes[0];
        await other.StatusAsync(s => s.Nodes is [_, { State: "ready" } node] && node.StartedAt < self.StartedAt!.Value.AddMinutes(1));
        TestContext.Current.TestOutputHelper!.WriteLine($"A member after {PacedClock.Shared.GetElapsedTime(began).TotalSeconds:0.0} s.");
        Assert.Contains(log.Messages, m => m.Message.Contains("clock is behind now, or was ahead", StringComparison.Ordinal));
        Assert.Null(again.Server.Failure);
    }

    private static Task<TestServer> LaunchAsync(
        string[] join, string id = "node", string key = Key, string bind = "127.0.0.1:0", int joinSeconds = 60, RecordingLogger? log = null, TimeProvider? time = null) =>
        TestServer.LaunchAsync(o => (o.NodeId, o.Cluster) = (id, new() { BindAddress = bind, Join = join, Key = key, JoinTimeout = TimeSpan.FromSeconds(joinSeconds) }), log, time);

    private sealed class ClockBehind : DelegatingClock
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddMinutes(-5);
    }
}

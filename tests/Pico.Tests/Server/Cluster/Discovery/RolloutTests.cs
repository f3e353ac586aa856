using System.IO.Pipelines;
using System.Net;
using Pico.Server.Cluster;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Server.Cluster.Discovery.RolloutScene;

namespace Pico.Tests.Server.Cluster.Discovery;

/// <summary>Which starts a rollout holds, and that the others are ready as soon as they have joined or given that up.</summary>
public sealed class RolloutTests : IAsyncDisposable
{
    private const string NotJoined = "The rollout is paused: this server has not joined a ready server, such as old1";
    private const string NoKeys = "The rollout is paused: server old1 has the keys";

    private readonly RolloutScene _scene = new();

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Fact]
    public async Task Rollout_WithGossipBlocked_StallsAndSaysWhy_UntilTheBlockEnds()
    {
        await _scene.RunAsync("old1", blocked: true);
        _scene.List("new2", blocked: true);
        var server = await _scene.StartAsync("new2", alone: true);

        Assert.StartsWith(NotJoined, await SettleAsync(server), StringComparison.Ordinal);
        using var ready = await server.AdminAsync("/ready");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
        Assert.Contains(NotJoined, await ready.Content.ReadAsStringAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);
        await _scene.Log.WaitForAsync(NotJoined, TimeSpan.FromSeconds(30));

        _scene.List("old1", ready: true);
        await server.StatusAsync(status => status.Nodes is [{ State: "ready" }, { State: "ready" }]);
        Assert.Contains("The rollout continues", $"{_scene.Log}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pico-agent")]
    [InlineData("pico-new")]
    [InlineData("pico-zone-b")]
    public async Task FirstServer_BesideAReadyPodOfAnotherDeployment_IsNotHeld(string deployment)
    {
        _scene.List("other1", ready: true, blocked: true, deployment: deployment);
        _scene.List("new2");

        Assert.Equal("", await SettleAsync(await _scene.StartAsync("new2", alone: true)));
    }

    [Fact]
    public async Task Rollout_WithOnlyTcpBlocked_StallsAndSaysWhy_UntilThePortOpens()
    {
        var old = await _scene.RunAsync("old1");
        var (port, address) = (old.Get<ClusterPort>(), old.Server.ClusterAddress);
        port.Release();
        _scene.List("new2");
        var server = await _scene.StartAsync("new2", alone: true);

        await _scene.Log.WaitForAsync("this server gossips with server old1 over UDP, but cannot connect to it over TCP", TimeSpan.FromSeconds(30));
        Assert.False(server.Get<NodeLifecycle>().IsReady);

        port.Bind(address);
        port.Start(old.Get<ICluster>().Gossip!);
        await Eventually.TrueAsync(() => server.Get<NodeLifecycle>().IsReady);
    }

    [Theory]
    [InlineData("terminating")]
    [InlineData("deleted")]
    [InlineData("unready")]
    [InlineData("relabelled")]
    public async Task HeldServer_IsReady_OnceTheOldPodIs(string end)
    {
        var server = await StartHeldAsync();

        if (end == "deleted")
            _scene.Api.Remove($"{Pods}/old1");
        else
            _scene.List("old1", ready: end != "unready", terminating: end == "terminating", release: end == "relabelled" ? "debug" : "pico");
        if (end == "relabelled")
        {
            // This API server reports a pod that has left the selector only by a new list.
            _scene.Api.Compact();
            _scene.Api.CutWatches();
        }

        await Eventually.TrueAsync(() => server.Get<NodeLifecycle>().IsReady);
    }

    [Fact]
    public async Task TwoNewServers_ThatJoinEachOther_AreBothHeld()
    {
        var first = await StartHeldAsync();
        _scene.List("new3");
        var second = await _scene.StartAsync("new3");

        Assert.StartsWith(NotJoined, await SettleAsync(second), StringComparison.Ordinal);
        await Eventually.TrueAsync(() => first.Get<PeerDirectory>().All.Any(static peer => peer.IsUsable));
        Assert.StartsWith(NotJoined, first.Get<NodeLifecycle>().Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rollout_WithoutTheIssuersKeys_Stalls_AndTheOldServersStatusSaysWhy()
    {
        var old = await _scene.RunAsync("old1", configure: _scene.WithIssuer(hasKeys: true));
        _scene.List("new2");
        var server = await _scene.StartAsync("new2", alone: true, _scene.WithIssuer(hasKeys: false));

        var status = await old.StatusAsync(static status => status.Nodes is [_, { Reason: { } reason }] && reason.Contains("openid", StringComparison.Ordinal));

        Assert.StartsWith(NoKeys, status.Nodes[1].Reason, StringComparison.Ordinal);
        Assert.False(server.Get<NodeLifecycle>().IsReady);
    }

    [Fact]
    public async Task Server_ThatWasReady_StaysReady_BesideAnotherRevision()
    {
        var server = await _scene.RunAsync("old1");

        _scene.List("new2", ready: true);

        await Eventually.TrueAsync(() => server.Get<DiscoveredNodes>().TryGet("uid-new2", out _));
        Assert.True(server.Get<NodeLifecycle>().IsReady);
    }

    [Theory]
    [InlineData("one replica")]
    [InlineData("a survivor beside dead pods that are still ready")]
    [InlineData("another release")]
    public async Task LoneServer_IsReadyAtItsJoinTimeout(string start)
    {
        if (start == "another release")
            _scene.List("old2", ready: true, release: "other");
        else if (start != "one replica")
            _scene.List("new2", ready: true);
        _scene.List("new1", ready: start.Contains("survivor", StringComparison.Ordinal));

        await AssertUndisturbedAsync(await _scene.StartAsync("new1", alone: true));
    }

    [Theory]
    [InlineData("new1 new2 new3", false)] // a first installation
    [InlineData("new1 new2 new3", true)] // a restart of all servers, before Kubernetes has noticed
    [InlineData("old1 old2 new3", false)] // a restart of all servers during a rollout
    public async Task Servers_ThatStartTogether_AreReadyOnceJoined(string pods, bool areListedReady)
    {
        var names = pods.Split(' ');
        foreach (var name in names)
            _scene.List(name, areListedReady);

        foreach (var server in await Task.WhenAll(names.Select(name => _scene.StartAsync(name))))
            await AssertUndisturbedAsync(server);
    }

    [Theory]
    [InlineData("new2", true)] // a rollout
    [InlineData("old2", false)] // scaling up while the issuer is away
    public async Task Server_ThatReplacesNoBetterOne_IsReadyOnceJoined(string name, bool hasKeys)
    {
        await _scene.RunAsync("old1", configure: _scene.WithIssuer(hasKeys: true));
        _scene.List(name);

        await AssertUndisturbedAsync(await _scene.StartAsync(name, configure: _scene.WithIssuer(hasKeys)));
    }

    [Fact]
    public async Task FirstInstallation_WhoseZonesAreSlowToRead_IsNotDelayed()
    {
        _scene.Api.Intercept = static request => request.RequestUri!.AbsolutePath.Contains("/nodes/", StringComparison.Ordinal)
            ? new() { Content = new StreamContent(new Pipe().Reader.AsStream()) } // a body that never comes
            : null;
        string[] names = ["new1", "new2"];
        foreach (var name in names)
            _scene.List(name);

        foreach (var server in await Task.WhenAll(names.Select(name => _scene.StartAsync(name))))
            await AssertUndisturbedAsync(server);
    }

    [Fact]
    public async Task Server_ThatMayNotListPods_StartsAsWithoutDiscovery()
    {
        _scene.List("old1", ready: true);
        _scene.Api.Intercept = static _ => FakeApiServer.Fail(HttpStatusCode.Forbidden, "no");

        var first = await _scene.StartAsync("new2");
        var second = await _scene.StartAsync("new3", configure: options => options.Cluster.Join = [_scene.GossipAddressOf("new2")]);

        await Eventually.TrueAsync(() => first.Get<NodeLifecycle>().IsReady && second.Get<NodeLifecycle>().IsReady);
    }

    [Fact]
    public async Task Watch_ThatFails_KeepsTheHold_AndIsCurrentAgainAfterItsList()
    {
        var server = await StartHeldAsync();
        var pods = server.Get<DiscoveredNodes>();

        _scene.Api.Intercept = static _ => FakeApiServer.Fail(HttpStatusCode.ServiceUnavailable, "away");
        _scene.Api.CutWatches();
        await Eventually.TrueAsync(() => pods.Watch.DownSince is not null);
        Assert.False(server.Get<NodeLifecycle>().IsReady);

        _scene.Api.Intercept = static _ => null;
        await Eventually.TrueAsync(() => pods.Watch.DownSince is null);
    }

    private async Task<TestServer> StartHeldAsync()
    {
        _scene.List("old1", ready: true);
        _scene.List("new2");
        var server = await _scene.StartAsync("new2", alone: true);
        Assert.StartsWith(NotJoined, await SettleAsync(server), StringComparison.Ordinal);
        return server;
    }

    private async Task AssertUndisturbedAsync(TestServer server)
    {
        Assert.Equal("", await SettleAsync(server));
        Assert.All((await server.StatusAsync()).Nodes, static node => Assert.Null(node.Reason));
        Assert.DoesNotContain("rollout", $"{_scene.Log}", StringComparison.Ordinal);
    }
}

using Pico.Server.Admin.Events;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tunnels;

/// <summary>A server at <c>upstream.max-tunnels</c>.</summary>
public sealed class SiteTunnelsTests
{
    [Fact(Timeout = 120_000)]
    public async Task DominatingSite_LosesItsNewestIdleTunnelToANeighbour_AndIsNamed()
    {
        await using var scene = await SiteScene.StartAsync(1, options => options.Upstream.MaxTunnels = 3);
        var (oldest, idle) = (await scene.ConnectAsync("big"), await scene.ConnectAsync("big"));
        await using var stream = await ConnectBusyAsync(scene);

        await scene.ConnectAsync("small");

        var end = await idle.Tunnel.Completion;
        Assert.Equal(TunnelError.TooManyTunnels, end.Error);
        Assert.DoesNotContain("small", end.Message, StringComparison.Ordinal);
        Assert.True(oldest.Tunnel.IsOpen);
        await stream.EchoAsync();
        Assert.Contains("reached by workload cluster big, with 3 tunnels", Assert.Single(SiteScene.LimitEventsOf(scene.OfAgents)), StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(6, 3)]
    [InlineData(7, 3)]
    public async Task FullServer_Settles_BecauseADisplacedSiteDisplacesNobody(int limit, int ofNeighbour)
    {
        await using var scene = await SiteScene.StartAsync(1, options => options.Upstream.MaxTunnels = limit);
        for (var i = 0; i < limit; i++)
            await scene.ConnectAsync("big");

        for (var i = 0; i < ofNeighbour; i++)
            await scene.ConnectAsync("small");

        await AssertRefusedAsync(scene, "small");
        await AssertRefusedAsync(scene, "big");
        await Eventually.TrueAsync(() => scene.OfAgents.Get<AgentTunnels>().Count == limit);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("big", "big", "big", "big")]
    [InlineData("big", "small", "third", "small")]
    [InlineData(null, null, null, null)]
    public async Task FullServer_WithoutADominatingNeighbour_RefusesTheNewcomer(string? first, string? second, string? third, string? newcomer)
    {
        await using var scene = await SiteScene.StartAsync(1, options => options.Upstream.MaxTunnels = 3);
        TestAgent[] agents = [await scene.ConnectAsync(first), await scene.ConnectAsync(second), await scene.ConnectAsync(third)];

        await AssertRefusedAsync(scene, newcomer);

        Assert.All(agents, agent => Assert.True(agent.Tunnel.IsOpen));
        Assert.Equal(first is not null, SiteScene.LimitEventsOf(scene.OfAgents)[0].Contains("Largest user: workload cluster", StringComparison.Ordinal));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task DryOrMovingTunnel_DisplacesNobody(bool isDry, bool isMoving)
    {
        await using var scene = await SiteScene.StartAsync(1, options => options.Upstream.MaxTunnels = 2);
        TestAgent[] agents = [await scene.ConnectAsync("big"), await scene.ConnectAsync("big")];

        await Assert.ThrowsAsync<TunnelException>(() => scene.ConnectAsync("small", hello: new() { Id = "", IsDry = isDry, IsMoving = isMoving }));

        Assert.Equal(2, scene.OfAgents.Get<AgentTunnels>().Count);
        Assert.All(agents, agent => Assert.True(agent.Tunnel.IsOpen));
    }

    [Fact(Timeout = 120_000)]
    public async Task SpareTunnel_DisplacesOnlyASpareOne()
    {
        await using var scene = await SiteScene.StartAsync(1, options => options.Upstream.MaxTunnels = 4);
        var second = new TunnelHello { Id = "", HeldNodes = ["another-server"] };
        var spare = await scene.ConnectAsync("big", hello: second);
        TestAgent[] only = [await scene.ConnectAsync("big"), await scene.ConnectAsync("big"), await scene.ConnectAsync("big")];

        await scene.ConnectAsync("small", hello: second);

        await spare.Tunnel.Completion;
        await Assert.ThrowsAsync<TunnelException>(() => scene.ConnectAsync("third", hello: second));
        Assert.All(only, agent => Assert.True(agent.Tunnel.IsOpen));
    }

    [Fact(Timeout = 120_000)]
    public async Task Tunnels_WithStreams_StayAndOnlyTheOperatorLearnsWhoseTheyAre()
    {
        await using var scene = await SiteScene.StartAsync(1, options => options.Upstream.MaxTunnels = 2);
        await using Stream first = await ConnectBusyAsync(scene, "big-one"), second = await ConnectBusyAsync(scene, "big-two");

        var refusal = await AssertRefusedAsync(scene, "small");

        await Task.WhenAll(first.EchoAsync(), second.EchoAsync());
        Assert.DoesNotContain("big", refusal.Message, StringComparison.Ordinal);
        var told = scene.OfAgents.Get<EventLog>().ReadLast(EventLog.Capacity).Items.Single(each => each.Kind == EventKind.AgentRefused);
        Assert.DoesNotContain("big", told.Message, StringComparison.Ordinal); // its reason also goes into a PicoEndpoint's status
        Assert.Contains("Largest user: workload cluster big,", Assert.Single(SiteScene.LimitEventsOf(scene.OfAgents)), StringComparison.Ordinal);
    }

    private static async Task<Stream> ConnectBusyAsync(SiteScene scene, string endpoint = "big-db")
    {
        await scene.ServeAsync("big", endpoint, TestAgent.EchoAsync, EndpointProtocol.Tcp);
        var forwarder = scene.Own(await TestAgent.ConnectAsync(scene.OfClients.Server.ProxyAddress, path: "/pico/v1/forward"));
        return (await forwarder.Tunnel.OpenAsync(new() { EndpointId = endpoint, Protocol = EndpointProtocol.Tcp }, Stop)).AsStream();
    }

    private static async Task<TunnelException> AssertRefusedAsync(SiteScene scene, string? cluster)
    {
        var refusal = await Assert.ThrowsAsync<TunnelException>(() => scene.ConnectAsync(cluster));
        Assert.Equal(TunnelError.TooManyTunnels, refusal.Error);
        return refusal;
    }
}

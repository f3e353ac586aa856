using Pico.Server.Admin.Status;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Restarts;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Sites;

/// <summary>One site's short-lived endpoint IDs fill the lists that all sites share.</summary>
public sealed class SharedListTests
{
    [Fact(Timeout = 120_000)]
    public async Task OfflineEndpoints_OfTheLargestSite_LoseTheirOldest_AndANeighboursOutageKeepsItsReason()
    {
        await using var scene = await SiteScene.StartAsync();
        var till = await scene.ServeAsync("small", "small-till", TestService.Answering("."));
        await till.Tunnel.DeregisterAsync(1, TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => scene.Routes.Offline.Find("small-till") is not null);
        var pipeline = await scene.ConnectAsync("big");

        for (var build = 1u; build <= OfflineEndpoints.Capacity + 1000; build++)
        {
            Assert.Null(await pipeline.RegisterAsync($"big-{build}"));
            await pipeline.Tunnel.DeregisterAsync(build, TestContext.Current.CancellationToken);
        }

        await Eventually.TrueAsync(() => scene.Routes.Offline.Find("big-1001") is null);
        Assert.NotNull(scene.Routes.Offline.Find("big-1002"));
        var outage = (await scene.GetAsync("/status/endpoints/small-till?scope=cluster", StatusJson.Default.EndpointStatus)).Outage;
        Assert.Equal("small-pod", outage?.LastSeen?.Agent);
    }

    [Fact(Timeout = 120_000)]
    public async Task OfflineEndpoints_ThatOverflow_NameTheLargestSite()
    {
        await using var scene = await SiteScene.StartAsync();

        for (var build = 0; build <= OfflineEndpoints.Capacity; build++)
            scene.Routes.Withdraw(scene.AddUpstream($"big-{build}"));

        Assert.EndsWith("Largest user: workload cluster big.", Assert.Single(SiteScene.LimitEventsOf(scene.OfAgents)), StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task MetricName_OfTheIdThatIsGoneLongest_GivesWayToAnItem_AndToNoOtherId()
    {
        await using var scene = await SiteScene.StartAsync();
        var names = new EndpointNames<string>(3, id => id, scene.Routes, new TestClock());
        var (_, later, earlier) = (scene.AddUpstream("big-served"), scene.AddUpstream("big-later"), scene.AddUpstream("big-earlier"));
        Assert.All(["big-served", "big-later", "big-earlier"], id => Assert.NotNull(names.Find(id)));
        scene.Routes.Withdraw(earlier);
        await Eventually.TrueAsync(() => PacedClock.Shared.GetUtcNow() > scene.Routes.Offline.Find("big-earlier")!.Since);
        scene.Routes.Withdraw(later);

        Assert.Null(names.Find("small-undeclared"));
        Assert.NotNull(names.Find("small-web"));

        Assert.Equal(["big-later", "big-served", "small-web"], names.All.Select(entry => entry.Key).Order());
        Assert.EndsWith("Largest user: workload cluster big.", Assert.Single(SiteScene.LimitEventsOf(scene.OfAgents)), StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task MetricName_OfAnEndpointWhoseClientsFail_StaysDuringItsOutage()
    {
        await using var scene = await SiteScene.StartAsync();
        var names = new EndpointNames<string>(1, id => id, scene.Routes, PacedClock.Shared);
        scene.Routes.Withdraw(scene.AddUpstream("big-till"));
        names.Find("big-till");
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", "big-till" } } };
        using var failed = await client.GetAsync($"http://{scene.OfClients.Server.ProxyAddress}/", TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => names.IsStillRequested("big-till"));

        Assert.Null(names.Find("small-web"));
    }

    [Fact(Timeout = 120_000)]
    public async Task MetricName_OfAnEndpointThatIsServed_Restarts_OrIsAnItem_Stays()
    {
        await using var scene = await SiteScene.StartAsync(1, options => options.Proxy.RestartWait = TimeSpan.FromMinutes(5));
        var names = new EndpointNames<string>(3, id => id, scene.Routes, new TestClock());
        scene.AddUpstream("big-served");
        scene.Routes.Withdraw(scene.AddUpstream("big-restarting"));
        Assert.All(["big-served", "big-restarting", "big-web"], id => Assert.NotNull(names.Find(id)));

        Assert.Null(names.Find("small-web"));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("small-web", true)]
    [InlineData("big-web", false)]
    public async Task MetricName_OfASiteWhoseAwaitedIdsHaveMostNames_GivesWayOnlyToAnotherSitesItem(string item, bool getsName)
    {
        await using var scene = await SiteScene.StartAsync(1, options => options.Proxy.RestartWait = TimeSpan.FromMinutes(5));
        var names = new EndpointNames<string>(3, id => id, scene.Routes, new TestClock());
        scene.AddUpstream("big-served");
        scene.Routes.Withdraw(scene.AddUpstream("big-1"));
        scene.Routes.Withdraw(scene.AddUpstream("big-2"));
        Assert.All(["big-served", "big-1", "big-2"], id => Assert.NotNull(names.Find(id)));

        Assert.Equal(getsName, names.Find(item) is not null);

        Assert.Contains("big-served", names.All.Select(entry => entry.Key));
    }
}

using Pico.Core.Endpoints;
using Pico.Gossip;
using Pico.Server.Admin.Status;
using Pico.Server.Cluster;
using Pico.Server.Cluster.Relaying;
using Pico.Server.Limits.Sites;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Sites;

/// <summary>One site's routes and rules, beside its neighbours'.</summary>
public sealed class SharedRouteTests
{
    private static readonly EndpointPolicy Sticky = EndpointPolicy.TryParse("session=cookie", out var policy, out var error) ? policy : throw new FormatException(error);

    [Fact(Timeout = 180_000)]
    public async Task Route_ThatDidNotFitIntoTheGossip_IsAProblem_AndIsAnnouncedWhenThereIsRoom()
    {
        await using var scene = await SiteScene.StartAsync(2);
        var gossip = scene.OfAgents.Get<ICluster>().Gossip!;
        var flood = scene.AddUpstream("big-0");
        scene.AddUpstream("big-1");
        for (var i = 0; gossip.KeyCount < GossipNode.MaxKeys; i++)
            gossip.Set($".filler.{i}", [0]);

        scene.AddUpstream("small-web");

        await Eventually.TrueAsync(async () => (await scene.ProblemsAsync()).Any(problem => problem.Cause == "routes_not_announced"));
        var problem = (await scene.ProblemsAsync()).Single(problem => problem.Cause == "routes_not_announced");
        Assert.Equal(("node", "node-0"), (problem.Kind, problem.Name));
        Assert.Matches("Largest user: workload cluster big.*: 1, such as small-web", problem.Reason);

        scene.Routes.Withdraw(flood);

        await Eventually.TrueAsync(() => scene.OfClients.Get<RouteTable>().TryGet("small-web", out _));
        await Eventually.TrueAsync(async () => (await scene.ProblemsAsync()).All(problem => problem.Cause != "routes_not_announced"));
    }

    [Fact(Timeout = 180_000)]
    public async Task Site_WithOverHalfOfTheGossipsKeys_LeavesTheLastOnesToItsNeighbour()
    {
        await using var scene = await SiteScene.StartAsync();
        var gossip = scene.OfAgents.Get<ICluster>().Gossip!;
        scene.AddUpstream("third-web");
        var restarting = scene.AddUpstream("small-web");
        for (var i = 0; i < GossipNode.MaxKeys / 100; i++)
        {
            for (var replica = 1ul; replica <= 100; replica++)
                scene.AddUpstream($"big-{i}", replica, Sticky);
        }

        var reserveFrom = SiteRule.ReserveFrom(GossipNode.MaxKeys);
        Assert.Equal(reserveFrom, gossip.KeyCount);

        scene.Routes.Withdraw(restarting);
        await Eventually.TrueAsync(() => gossip.KeyCount == reserveFrom); // a route that waited has taken its key
        scene.AddUpstream("small-web");

        Assert.Equal(reserveFrom + 1, gossip.KeyCount);
    }

    [Fact(Timeout = 120_000)]
    public async Task StickyReplica_ThatComesOrGoes_LeavesTheOthersRoutesAlone()
    {
        await using var scene = await SiteScene.StartAsync(2);
        var replicas = Enumerable.Range(1, 20).Select(number => scene.AddUpstream("big-cart", (ulong)number, Sticky)).ToList();
        var before = await RemoteRoutesAsync(scene, 20);

        scene.Routes.Withdraw(replicas[0]);
        await RemoteRoutesAsync(scene, 19);
        scene.AddUpstream("big-cart", 21, Sticky);

        var after = await RemoteRoutesAsync(scene, 20);
        Assert.Equal([1ul], before.Except(after).Select(route => route.AgentKey));
        Assert.Equal([21ul], after.Except(before).Select(route => route.AgentKey));
    }

    [Fact(Timeout = 120_000)]
    public async Task StickyReplicas_GetNewRoutes_WhenTheirEndpointsRuleBecomesStricter()
    {
        await using var scene = await SiteScene.StartAsync(2);
        scene.AddUpstream("big-cart", 1, Sticky);
        var before = await RemoteRoutesAsync(scene, 1);

        scene.AddUpstream("big-cart", 2, Sticky with { Access = AccessRule.Nobody });

        // A new route closes the idle streams of the former one.
        await Eventually.TrueAsync(() => before[0].IsWithdrawn);
        await RemoteRoutesAsync(scene, 2);
    }

    [Fact(Timeout = 120_000)]
    public async Task AccessRule_OfOneSiteOnASharedId_IsAWarningThatNamesTheSite()
    {
        await using var scene = await SiteScene.StartAsync(2);
        await scene.ServeAsync("small", "catalog", TestService.Answering("."));
        var strict = await scene.ServeAsync("big", "catalog", TestService.Answering("."), policy: "access=10.0.0.0/8");

        await Eventually.TrueAsync(async () => (await scene.ProblemsAsync()).Any(problem => problem.Cause == "access_differs"));
        var endpoint = await scene.GetAsync("/status/endpoints/catalog?scope=cluster", StatusJson.Default.EndpointStatus);
        Assert.StartsWith("Agent big-pod of workload cluster big sets access=10.0.0.0/8.", Assert.Single(endpoint.Warnings!).Reason, StringComparison.Ordinal);

        await strict.DisposeAsync();
        await Eventually.TrueAsync(async () => (await scene.ProblemsAsync()).All(problem => problem.Cause != "access_differs"));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("big-cart", "big", "")] // a rollout of the site's own endpoint
    [InlineData("catalog", "small", "access=10.0.0.0/8")]
    public async Task AccessRule_OfTheOwnerOrOfAllSites_IsNoWarning(string endpoint, string other, string otherPolicy)
    {
        await using var scene = await SiteScene.StartAsync();
        await scene.ServeAsync(other, endpoint, TestService.Answering("."), policy: otherPolicy);
        await scene.ServeAsync("big", endpoint, TestService.Answering("."), policy: "access=10.0.0.0/8");

        Assert.DoesNotContain(await scene.ProblemsAsync(), problem => problem.Cause == "access_differs");
    }

    private static async Task<RemoteUpstream[]> RemoteRoutesAsync(SiteScene scene, int count)
    {
        RemoteUpstream[] routes = [];
        await Eventually.TrueAsync(() =>
            scene.OfClients.Get<RouteTable>().TryGet("big-cart", out var endpoint)
            && (routes = [.. endpoint.Upstreams.ToArray().Cast<RemoteUpstream>().Where(route => route.AgentKey != 0)]).Length == count);
        return routes;
    }
}

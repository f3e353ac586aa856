using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Cli.Status;

/// <summary>What the status says of a workload cluster's item.</summary>
public sealed class ItemStatusTests
{
    private const string Items = "endpoints: [{name: db, namespace: shop, clients: [jobs/sync, \"ops/*\"]}, {name: web, namespace: shop}]";
    private const string Owner = @"owner: +workload cluster store\nclients: +jobs/sync, ops/\*\n";

    [Fact]
    public async Task Item_ShowsItsClusterAndClients_WithAndWithoutAnAgent_AndLeavesNothingBehind()
    {
        await using var scene = await StartAsync(Items);
        await scene.Server.ShowsAsync("endpoint store-db", $@"state: +offline\n{Owner}");
        await CheckAsync(
            scene, @"owner +the workload cluster store; its clients: jobs/sync, ops/\*(?s:.*)store-db has been waiting for an agent(?s:.*)a ready pod there");
        // Until the cluster connects, only the cluster can be a problem.
        await scene.Server.ShowsAsync("all", @"\A(?!(?s:.*)endpoint store-)(?s:.*)clusters: +1");

        await scene.ConnectAsync("store", "store-db");

        await scene.Server.ShowsAsync("endpoint store-db", $@"state: +healthy\n{Owner}(?s:.*)access +private +PicoWorkloadCluster");
        await CheckAsync(scene, @"owner +the workload cluster store(?s:.*)store-db speaks tcp");
        await scene.Server.ShowsAsync("all", @"\APROBLEM.*\nendpoint store-web +offline .*\n\n");

        scene.Clusters.Delete("store");
        await scene.Server.ShowsAsync("all", @"\Anode:");
    }

    [Theory]
    [InlineData($"{Items}\nsuspended: true", "The workload cluster store is suspended")]
    [InlineData($"{Items}\nnamespaces: {{shop: [\"store-*\"]}}", "Its item in the PicoWorkloadCluster store is invalid")]
    [InlineData($"{Items}\nsuspend: true", "The PicoWorkloadCluster store is not in effect")]
    public async Task ClosedItem_SaysWhy(string spec, string reason)
    {
        await using var scene = await StartAsync(spec);

        await scene.Server.ShowsAsync("endpoint store-db", $@"state: +offline\nowner: +workload cluster store\n(?s:.*)reason: +{reason}");
        await CheckAsync(scene, $"store-db is closed. {reason}");
    }

    private static Task CheckAsync(ClusterScene scene, string pattern) =>
        scene.Server.ShowsAsync($"check store-db --proxy http://{scene.Server.Server.ProxyAddress}", pattern);

    private static async Task<ClusterScene> StartAsync(string spec)
    {
        var scene = new ClusterScene();
        scene.Clusters.Apply("store", ItemScene.SpecOf(spec, scene.KeyOf("store").Jwks));
        await scene.AddServersAsync(2);
        return scene;
    }
}

using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>A forwarded connection to an item outlives its servers, but not the item.</summary>
public sealed class ItemSessionTests
{
    private const string Item = "endpoints: [{name: db, namespace: shop, clients: [jobs/sync]}]";

    private readonly TestClusters _clusters = new();
    private readonly Accounts _key = new("store");

    [Theory(Timeout = 180_000)]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Session_WhoseServerDrains_GoesOn(int drained)
    {
        await using var scene = await StartAsync();
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        var served = scene.Served;

        await scene.DrainAsync(drained);

        await client.EchoAsync();
        Assert.Equal(served, scene.Served);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("namespaces: {shop: [\"acme-*\"]}", StreamError.AccessWithdrawn)]
    [InlineData("endpoints: [{name: db, namespace: other, clients: [jobs/sync]}]", StreamError.UnknownEndpoint)]
    [InlineData("endpoints: [{name: db, namespace: other, clients: [jobs/sync]}]\nnamespaces: {shop: [acme-db]}", StreamError.AccessWithdrawn)]
    [InlineData($"{Item}\nsuspended: true", StreamError.AccessWithdrawn)]
    public async Task Session_BetweenTwoLegs_DoesNotResumeWithoutItsItem(string spec, StreamError refusal)
    {
        await using var scene = await StartAsync();
        await using var session = await HandMadeSession.BeginAsync(scene, node: 1, scene.Account());
        await session.LoseLegAsync();

        Apply(spec);

        Assert.Equal(refusal, await session.AskAsync(LegScene.Spare, scene.Account()));
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_AtAServerThatIsDeniedTheList_IsNotEnded_AndResumesAtAnother()
    {
        var denied = new TestClusters { IsPaused = true };
        denied.Deny();
        await using var scene = await StartAsync(atSpare: denied);
        await using var session = await HandMadeSession.BeginAsync(scene, node: 1, scene.Account());
        await session.LoseLegAsync();

        Assert.Equal(StreamError.UnknownEndpoint, await session.AskAsync(LegScene.Spare, scene.Account()));

        Assert.Equal(StreamError.None, await session.AskAsync(node: 0, scene.Account()));
    }

    private void Apply(string spec) => _clusters.Apply("acme", ItemScene.SpecOf(spec, _key.Jwks));

    // The cluster's agent takes the place of the scene's customer.
    private async Task<LegScene> StartAsync(TestClusters? atSpare = null)
    {
        Apply(Item);
        return await LegScene.StartAsync(clientsNode: 1, configure: Configure, agentToken: scene => _key.Token(scene.Date.GetUtcNow(), "shop"));

        void Configure(ServerOptions options)
        {
            options.Upstream.Auth.CustomerSource = null;
            options.Upstream.Auth.WorkloadClusterSource = options.NodeId == $"node-{LegScene.Spare}" ? atSpare ?? _clusters : _clusters;
        }
    }
}

using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Catalog;

/// <summary>A forwarded connection to a PicoEndpoint with <c>access.clients</c> outlives its servers, but not its place in the list.</summary>
public sealed class ResourceClientSessionTests
{
    private readonly TestClaims _claims = new();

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

    [Fact(Timeout = 180_000)]
    public async Task Session_BetweenTwoLegs_DoesNotResumeOnceItsClientIsRemoved()
    {
        await using var scene = await StartAsync();
        await using var session = await HandMadeSession.BeginAsync(scene, node: 1, scene.Account());
        await session.LoseLegAsync();

        _claims.ListClients(LegScene.Endpoint, "jobs/other");

        Assert.Equal(StreamError.AccessWithdrawn, await session.AskAsync(LegScene.Spare, scene.Account()));
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_AtAServerThatHasNotReadTheResources_IsNotEnded_AndResumesAtAnother()
    {
        var unread = new TestClaims();
        await using var scene = await StartAsync(atSpare: unread);
        await using var session = await HandMadeSession.BeginAsync(scene, node: 1, scene.Account());
        await session.LoseLegAsync();
        unread.IsKnown = false;

        Assert.Equal(StreamError.UnknownEndpoint, await session.AskAsync(LegScene.Spare, scene.Account()));

        Assert.Equal(StreamError.None, await session.AskAsync(node: 0, scene.Account()));
    }

    // A pod of the namespace shop takes the place of the scene's customer.
    private async Task<LegScene> StartAsync(TestClaims? atSpare = null)
    {
        _claims.Claim(LegScene.Endpoint, "shop");
        _claims.ListClients(LegScene.Endpoint, "jobs/sync");
        return await LegScene.StartAsync(clientsNode: 1, settings: "?access=token", configure: Configure, agentToken: scene => scene.PodToken("shop"));

        void Configure(ServerOptions options)
        {
            options.Upstream.Auth.CustomerSource = null;
            options.Upstream.Auth.ClaimSource = options.NodeId == $"node-{LegScene.Spare}" ? atSpare ?? _claims : _claims;
        }
    }
}

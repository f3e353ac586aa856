using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Access;

/// <summary>Each way in, against each way in which a client loses its access: on a connection in use, on one that was never used, and on a new one.</summary>
public sealed class EndOfAccessTableTests
{
    private const string Expired = "expired", Revoked = "revoked", Removed = "removed";

    [Theory(Timeout = 180_000)]
    [InlineData(Expired, false, false)]
    [InlineData(Expired, true, true)]
    [InlineData(Revoked, false, true)]
    [InlineData(Revoked, true, false)]
    [InlineData(Removed, true, false)]
    [InlineData(Removed, true, true)]
    public async Task Client_ThatHasLostItsAccess_ReachesNoService_OnAnyWayIn(string change, bool isAccount, bool isRelayed)
    {
        await using var scene = await AccessScene.StartAsync(isRelayed);
        List<(string Way, string Token, WayIn Used, WayIn Unused)> clients = [];
        foreach (var way in isAccount ? WayIn.OfAccounts : WayIn.All)
        {
            var token = isAccount ? scene.Token("jobs/sync") : scene.ClientProxy.Token(WayIn.EndpointOf(way));
            var (used, unused) = (new WayIn(scene, way, token), new WayIn(scene, way, token));
            clients.Add((way, token, used, unused));
            Assert.True(await used.TryConnectAsync() && await used.TryUseAsync() && await used.TryUseAsync() && await unused.TryConnectAsync(), way);
        }

        var served = scene.Served;
        if (change == Expired)
            scene.ClientProxy.Date.Advance(TimeSpan.FromHours(2));
        else if (change == Revoked)
            scene.ClientProxy.Options.Proxy.Auth.RevokedFeed.Set("ann\njobs/sync");
        else
            scene.Change(AccessScene.Listing("jobs/other"));

        foreach (var (way, token, used, unused) in clients)
        {
            // A timer tells forward's tunnel of the expiry, and a timer notices a jump of the date only after a second.
            await Eventually.TrueAsync(() => change != Expired || (used.Tunnel?.IsOpen != true && unused.Tunnel?.IsOpen != true));
            if (!used.IsOneStream)
                Assert.False(await used.TryUseAsync(), $"{way}, in use");
            else if (change == Expired)
                Assert.True(await used.TryUseAsync(), $"{way}: a session outlives a token without pico.cutOff");
            else
                await Eventually.TrueAsync(async () => !await used.TryUseAsync());
            Assert.False(await unused.TryUseAsync(), $"{way}, never used");
            Assert.False(await scene.ServesAsync(way, token), $"{way}, new");
            await used.DisposeAsync();
            await unused.DisposeAsync();
        }

        Assert.Equal(served, scene.Served);
        await scene.UntilServedAsync("jobs/other");
    }
}

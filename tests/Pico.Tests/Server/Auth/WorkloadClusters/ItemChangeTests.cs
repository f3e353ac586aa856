using Pico.Server.Upstreams.Access;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>What a change of an item does to open connections. Those that stay permitted are never cut.</summary>
public sealed class ItemChangeTests
{
    private const string OnlyOther = "endpoints: [{name: net, namespace: shop, clients: [jobs/other]}]";

    /// <summary>Each of these takes the endpoint from everybody.</summary>
    private static readonly Dictionary<string, string?> Ends = new()
    {
        ["removed, as by a rollback"] = "namespaces: {shop: [catalog]}",
        ["in another namespace"] = "endpoints: [{name: net, namespace: other, clients: [jobs/sync]}]",
        ["invalid"] = "endpoints: [{name: net, namespace: shop, clients: [jobs/sync], port: 5432}]",
        ["also permitted by a prefix"] = $"{ItemScene.Private}\n{ItemScene.Prefix}",
        ["also permitted by its ID"] = $"{ItemScene.Private}\nnamespaces: {{\"*\": [NAME-net]}}",
        ["suspended"] = $"{ItemScene.Public}\nsuspended: true",
        ["not in effect"] = $"{ItemScene.Public}\n{ItemScene.Prefix}\nsuspend: true",
        ["deleted"] = null,
    };

    public static TheoryData<string, bool> EndRows => [.. Ends.Keys.SelectMany(row => new[] { (row, false), (row, true) })];

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(EndRows))]
    public async Task Item_ThatEndsAtTheTunnelsNode_CutsItsConnections_AndLeavesNothingPublic(string row, bool isRelayed)
    {
        await using var scene = await ItemScene.StartAsync(isRelayed);
        await using var account = await scene.OpenAsync(scene.Access.Token("jobs/sync"));
        await using var named = await scene.OpenAsync(scene.ClientProxy.Token(AccessScene.Database));
        var served = scene.Access.Served;

        scene.Change(Ends[row], atClientsNode: false);

        await scene.AssertNotPublicAsync();
        await account.AssertCutAsync();
        await named.AssertCutAsync();
        await scene.ClientProxy.Server.StatusAsync(status => status.Endpoints.All(endpoint => endpoint.UpstreamCount == 0));
        scene.Change(Ends[row], atTunnelsNode: false);
        await scene.AssertNotPublicAsync();
        Assert.False(await scene.Access.ServesAsync(WayIn.ForwardTcp, scene.Access.Token("jobs/sync")));
        Assert.Equal(served, scene.Access.Served);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(OnlyOther)]
    [InlineData($"{ItemScene.Private}\nsuspended: true")]
    [InlineData($"{ItemScene.Private}\n{ItemScene.Prefix}")]
    [InlineData(null)]
    public async Task Change_AtTheClientsNodeAlone_CutsTheAccount(string? spec)
    {
        await using var scene = await ItemScene.StartAsync(isRelayed: true);
        await using var account = await scene.OpenAsync(scene.Access.Token("jobs/sync"));

        scene.Change(spec, atTunnelsNode: false);

        await account.AssertCutAsync();
        await scene.AssertNotPublicAsync();
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Item_ThatWidensAndNarrows_CutsOnlyThoseWhoLoseAccess(bool isRelayed)
    {
        await using var scene = await ItemScene.StartAsync(isRelayed, OnlyOther);
        await using var staying = await scene.OpenAsync(scene.Access.Token("jobs/other"));
        await using var named = await scene.OpenAsync(scene.ClientProxy.Token(AccessScene.Database));

        scene.Change(ItemScene.Private);
        await using var added = await scene.OpenAsync(scene.Access.Token("jobs/sync"));
        scene.Change(ItemScene.Public);
        await scene.UntilPublicAsync(true);
        await using var anonymous = await scene.OpenAsync(token: null);

        scene.Change(ItemScene.Private, atClientsNode: false);
        await anonymous.AssertCutAsync();
        await scene.UntilPublicAsync(false);
        await added.EchoAsync();

        scene.Change(OnlyOther, atClientsNode: false);
        await added.AssertCutAsync();

        // An invalid item leaves the others alone.
        scene.Change("endpoints: [{name: net, namespace: shop, clients: [\"jobs/*\"]}, {name: bad}]");
        await scene.Access.UntilServedAsync("jobs/new");
        await staying.EchoAsync();
        await named.EchoAsync();
        Assert.DoesNotContain("Revoked the registration", $"{scene.ClientProxy.Log}", StringComparison.Ordinal);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task Prefix_ReplacedByAnItem_FailsNoPermittedRequest_AndCutsTheOthers(bool isRelayed, bool isTunnelsNodeFirst)
    {
        await using var scene = await ItemScene.StartAsync(isRelayed, ItemScene.Prefix, (_, options) => options.Proxy.OpenEndpoints = []);
        await using var named = await scene.OpenAsync(scene.ClientProxy.Token(AccessScene.Database));
        await using var wildcard = await scene.OpenAsync(scene.ClientProxy.Token("acme-*"));
        var isOver = false;
        var clients = WayIn.All.Select(way => new WayIn(scene.Access, way, scene.ClientProxy.Token(WayIn.EndpointOf(way)))).ToArray();
        foreach (var client in clients)
            Assert.True(await client.TryConnectAsync() && await client.TryUseAsync());
        var load = Task.WhenAll(WayIn.All.Zip(clients, KeepUsingAsync));

        scene.Change(ItemScene.Private, isTunnelsNodeFirst, !isTunnelsNodeFirst);
        foreach (var way in WayIn.All)
            Assert.True(await scene.Access.ServesAsync(way, scene.ClientProxy.Token(WayIn.EndpointOf(way))), way);
        scene.Change(ItemScene.Private, !isTunnelsNodeFirst, isTunnelsNodeFirst);

        await wildcard.AssertCutAsync();
        await scene.Access.UntilServedAsync("jobs/sync");
        Volatile.Write(ref isOver, true);
        await load;
        await named.EchoAsync();
        await scene.AssertNotPublicAsync();
        Assert.DoesNotContain("Revoked the registration", $"{scene.ClientProxy.Log}", StringComparison.Ordinal);

        async Task KeepUsingAsync(string way, WayIn client)
        {
            await using (client)
            {
                while (!Volatile.Read(ref isOver))
                    Assert.True(await client.TryUseAsync(), way);
            }
        }
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Binding_IsNeverUndone_AlthoughARuleStillPermitsTheId(bool isRelayed)
    {
        await using var scene = await ItemScene.StartAsync(isRelayed, ItemScene.Prefix);
        await using var anonymous = await scene.OpenAsync(token: null);
        scene.Change($"{ItemScene.Public}\n{ItemScene.Prefix}");
        await scene.Access.UntilServedAsync("jobs/sync");
        await anonymous.EchoAsync();

        scene.Change(ItemScene.Prefix);

        await anonymous.AssertCutAsync();
        await scene.ClientProxy.Log.WaitForAsync("no longer has the item or rule that permitted acme-net", ClientProxyScene.Patience);
        await using var again = await scene.ConnectAgentAsync(scene.PodToken("acme"));
        Assert.Null(await again.RegisterAsync(AccessScene.Database));
    }

    [Fact(Timeout = 180_000)]
    public async Task Key_ThatIsRemoved_EndsItsItemsAtOnce_ButAnAddedKeyOrAnUnreadableSetEndsNothing()
    {
        await using var scene = await ItemScene.StartAsync(isRelayed: false);
        await using var account = await scene.OpenAsync(scene.Access.Token("jobs/sync"));
        await using var named = await scene.OpenAsync(scene.ClientProxy.Token(AccessScene.Database));

        foreach (var (jwks, client) in new[] { (Accounts.Set(scene.KeyOf("acme"), scene.KeyOf("rival")), "jobs/first"), ("{cut off", "jobs/second") })
        {
            scene.Apply("acme", $"endpoints: [{{name: net, namespace: shop, clients: [jobs/sync, {client}]}}]\njwks: '{jwks}'");
            await using var added = await scene.OpenAsync(scene.Access.Token(client));
            await account.EchoAsync();
        }

        scene.Apply("acme", $"{ItemScene.Private}\njwks: '{Accounts.Set(scene.KeyOf("rival"))}'");

        await account.AssertCutAsync();
        await named.AssertCutAsync();
        await scene.ClientProxy.Log.WaitForAsync("no longer has the key that signed the token", ClientProxyScene.Patience);
    }

    [Fact(Timeout = 180_000)]
    public async Task Edit_RechecksOnlyThatClustersEndpoints()
    {
        await using var scene = await ItemScene.StartAsync(isRelayed: false);
        await scene.Access.UntilServedAsync("jobs/sync");
        var reviewed = new TaskCompletionSource<string[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        scene.ClientProxy.Server.Get<OpenStreams>().Reviewed += (ids, _) => reviewed.TrySetResult([.. ids]);

        scene.Apply("acme", OnlyOther);

        Assert.Equal([AccessScene.Database], await reviewed.Task.WaitAsync(Stop));
    }
}

using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>Who reaches a workload cluster's item, and who may serve it.</summary>
public sealed class ItemAccessTests
{
    private const string Id = AccessScene.Database;

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task PrivateItem_OnEveryWay_AdmitsOnlyItsClientsAndTokensThatNameIt(bool isRelayed)
    {
        await using var scene = await ItemScene.StartAsync(isRelayed);
        await scene.Access.UntilServedAsync("jobs/sync");

        foreach (var way in WayIn.OfAccounts)
            Assert.True(await scene.Access.ServesAsync(way, scene.Access.Token("jobs/sync")), way);
        foreach (var way in WayIn.All)
            Assert.True(await scene.Access.ServesAsync(way, scene.ClientProxy.Token(WayIn.EndpointOf(way))), way);

        var served = scene.Access.Served;
        await scene.AssertNotPublicAsync();
        foreach (var way in WayIn.All)
            Assert.False(await scene.Access.ServesAsync(way, scene.Access.Token("jobs/stranger")), way);
        Assert.Equal(served, scene.Access.Served);
    }

    [Fact(Timeout = 180_000)]
    public async Task Clients_BelongToTheItem_AndARefusalDoesNotTellWhetherTheIdExists()
    {
        const string Items = "endpoints: [{name: net, namespace: shop, clients: [jobs/sync]}, {name: kube, namespace: shop, clients: [\"ops/*\"]}]";
        await using var scene = await ItemScene.StartAsync(isRelayed: false, Items);
        await using var kube = await scene.ClientProxy.Server.ServeTcpAsync("acme-kube", scene.PodToken("acme"));

        Assert.Null(await FindRefusalAsync(scene, "ops/ann", "ACME-kube"));
        var refusal = await FindRefusalAsync(scene, "ops/ann", Id);

        Assert.Contains("no PicoEndpoint, PicoCustomer or PicoWorkloadCluster lists ops/ann", refusal, StringComparison.Ordinal);
        Assert.Equal(refusal!.Replace(Id, "acme-none", StringComparison.Ordinal), await FindRefusalAsync(scene, "ops/ann", "acme-none"));
        Assert.NotNull(await FindRefusalAsync(scene, "jobs/sync", "acme-kube"));

        scene.Change($"{Items}\nsuspended: true");
        Assert.Contains("The workload cluster that owns endpoint", await FindRefusalAsync(scene, "jobs/sync", Id), StringComparison.Ordinal);
        Assert.Equal(refusal, await FindRefusalAsync(scene, "ops/ann", Id));
    }

    [Theory(Timeout = 180_000)]
    [InlineData(ItemScene.Private)]
    [InlineData(ItemScene.Public)]
    public async Task Prefix_OfAnotherNamespaceOrCluster_DoesNotGetTheId_ButStillGetsOthers(string item)
    {
        await using var scene = await ItemScene.StartAsync(isRelayed: false, $"{item}\nnamespaces: {{staging: [\"NAME-*\"]}}");
        scene.Apply("rival", "namespaces: {shop: [\"*\"]}");
        await scene.ClientProxy.StopAgentsAsync();

        (string Token, string Refusal)[] strangers =
        [
            (scene.Access.AgentToken("shop"), "belongs to a customer or a workload cluster"),
            (scene.PodToken("rival"), "Check the rule for namespace shop in workload cluster rival"),
            (scene.PodToken("acme", "staging"), "permits acme-net to the namespace shop, but this pod is in staging"),
        ];
        foreach (var (token, refusal) in strangers)
        {
            await using var agent = await scene.ConnectAgentAsync(token);
            Assert.Contains(refusal, await agent.RegisterAsync(Id), StringComparison.Ordinal);
            Assert.Null(await agent.RegisterAsync("acme-other"));
        }
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task OtherAgent_WhoseRuleNamesTheId_NeverGetsAServiceAccount(bool isRelayed)
    {
        await using var scene = await ItemScene.StartAsync(isRelayed);
        scene.Apply("rival", $"namespaces: {{shop: [{Id}]}}");
        await using var rival = await scene.ConnectAgentAsync(scene.PodToken("rival"));
        Assert.Null(await rival.RegisterAsync(Id));
        await scene.ClientProxy.Server.StatusAsync(status => status.Endpoints.Any(endpoint => endpoint is { Id: Id, UpstreamCount: 2 }));

        // The stream expects the greeting of the item's own service.
        for (var i = 0; i < 20; i++)
            Assert.True(await scene.Access.ServesAsync(WayIn.ForwardTcp, scene.Access.Token("jobs/sync")));
        await scene.AssertNotPublicAsync();
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task PrivateItem_AtEitherNode_IsPrivate_AlsoIfOnlyOtherAgentsServeIt(bool isRelayed, bool isAtTunnelsNode)
    {
        const string Rule = "namespaces: {shop: [NAME-net]}";
        await using var scene = await ItemScene.StartAsync(isRelayed, Rule);
        await using var anonymous = await scene.OpenAsync(token: null);
        await using var named = await scene.OpenAsync(scene.ClientProxy.Token(Id));

        scene.Change($"endpoints: [{{name: net, namespace: shpo}}]\n{Rule}", isAtTunnelsNode, !isAtTunnelsNode);

        await anonymous.AssertCutAsync();
        await scene.UntilPublicAsync(false);
        await scene.AssertNotPublicAsync();
        await named.EchoAsync();
    }

    [Fact(Timeout = 180_000)]
    public async Task Service_OfARemotePicoEndpoint_ReachesTheItem_UnlessItIsACustomers()
    {
        await using var scene = await ItemScene.StartAsync(isRelayed: false, configure: (_, options) => options.Proxy.ServicePorts = "1024-65535");
        using var reserved = Reserve(out var port);

        scene.Claims.SetRemote(Id, new(IsTcp: true, port));
        await using (var client = await ConnectAsync((await scene.ClientProxy.Server.PortAsync(Id)).Port))
            await client.ExpectAsync("hello");

        scene.Claims.SetRemote(Id, new(IsTcp: true, port, IsOfCustomer: true));
        await WhenRefusedAsync(port);

        scene.Change(null);
        await scene.ClientProxy.Server.PortAsync(Id, "refusing");
    }

    [Fact(Timeout = 180_000)]
    public async Task Item_TakesItsIdFromAPicoEndpoint_WhoseRuleThenDoesNotCount()
    {
        await using var scene = await ItemScene.StartAsync(isRelayed: false);
        scene.Claims.Claim("acme-late", "tenant");
        await using var tenant = await scene.ConnectAgentAsync(scene.Access.AgentToken("tenant"));
        Assert.Null(await tenant.RegisterAsync("acme-late"));
        await using var open = await scene.OpenAsync(scene.Access.Token("jobs/sync"));

        scene.Claims.Claim(Id, "tenant");
        scene.Claims.Declare(Id, "access=192.0.2.0/24");
        scene.Change("endpoints: [{name: net, namespace: shop, clients: [jobs/sync]}, {name: late, namespace: shop}]");

        Assert.Contains("or a workload cluster", (await tenant.Handler.RegistrationEnded.Task.WaitAsync(Stop)).Reason, StringComparison.Ordinal);
        Assert.NotNull(await tenant.RegisterAsync(Id));
        await open.EchoAsync();
        Assert.Null(await FindRefusalAsync(scene, "jobs/sync", Id));
    }

    [Fact(Timeout = 180_000)]
    public async Task Item_TakesItsIdFromACustomer_WhoseAgentAndClientsLoseIt()
    {
        await using var scene = await ItemScene.StartAsync(isRelayed: false);
        var secret = scene.ClientProxy.Customers.Add("acme", "{name: db}, {name: own}");
        scene.ClientProxy.Customers.Change("acme", AccessScene.Listing("jobs/sync", "jobs/vendor"));
        await using var customer = await scene.ConnectAgentAsync(secret);
        Assert.Null(await customer.RegisterAsync("acme-db"));
        Assert.Null(await customer.RegisterAsync("acme-own"));
        await using var job = await ConnectJobAsync(scene, "jobs/sync");
        await using var open = new ItemScene.OpenStream(job, (await job.Tunnel.OpenAsync(OpenOf("acme-db"), Stop)).AsStream());
        await open.Stream.ExpectAsync("other");

        scene.Apply("acme", "endpoints: [{name: db, namespace: shop, clients: [jobs/sync], public: true}]");

        await open.AssertCutAsync();
        Assert.Contains("belongs to a PicoWorkloadCluster", (await customer.Handler.RegistrationEnded.Task.WaitAsync(Stop)).Reason, StringComparison.Ordinal);
        await using var own = await scene.ClientProxy.Server.ServeTcpAsync("acme-db", scene.PodToken("acme"));
        Assert.NotNull(await FindRefusalAsync(scene, "jobs/vendor", "acme-db"));
        Assert.Null(await FindRefusalAsync(scene, "jobs/vendor", "acme-own"));
    }

    [Fact(Timeout = 180_000)]
    public async Task Server_WithoutAList_TellsServiceAccountsToRetry_AndMakesNothingPublic()
    {
        await using var scene = await ItemScene.StartAsync(isRelayed: true, configure: (own, _) => own.AtClientsNode.IsPaused = true);

        Assert.Equal("503 this server has not loaded the PicoWorkloadClusters yet", await AskForTunnelAsync(scene));
        await scene.AssertNotPublicAsync();
        var token = scene.Access.AgentToken("shop");
        Assert.StartsWith("503 ", await TestCustomers.RefusalAsync(scene.ClientProxy.Server.Server.UpstreamAddress, token), StringComparison.Ordinal);

        scene.AtClientsNode.IsPaused = false;
        scene.Change(ItemScene.Private);
        await scene.Access.UntilServedAsync("jobs/sync");
        await using var pod = await TestAgent.ConnectAsync(scene.ClientProxy.Server, token: token);
        Assert.Contains("or a workload cluster", await pod.RegisterAsync(Id), StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task Server_ThatIsDeniedTheList_BlocksNoCustomer()
    {
        var clusters = new TestClusters { IsPaused = true };
        clusters.Deny();
        await using var scene = await AccessScene.StartWithoutCustomersAsync(isRelayed: false, o => o.Upstream.Auth.WorkloadClusterSource = clusters);

        await scene.ClientProxy.AddCustomerAsync("acme", address: scene.AddressOf("acme"), clients: ["jobs/sync"]);

        Assert.True(await scene.ServesAsync(WayIn.ForwardTcp, scene.Token("jobs/sync")));
    }

    [Fact(Timeout = 180_000)]
    public async Task Item_NeedsNeitherCustomersNorPicoEndpoints()
    {
        await using var scene = await ItemScene.StartAsync(
            isRelayed: true, configure: (_, options) => (options.Upstream.Auth.CustomerSource, options.Upstream.Auth.ClaimSource) = (null, null));
        await using var open = await scene.OpenAsync(scene.Access.Token("jobs/sync"));

        scene.Change("endpoints: [{name: net, namespace: shop}]", atClientsNode: false);

        await open.AssertCutAsync();
    }

    /// <summary>A registration is judged first and made afterwards, and its item can vanish in between.</summary>
    [Fact(Timeout = 180_000)]
    public async Task Registration_MadeJustAfterItsItemWasRemoved_IsPrivate()
    {
        await using var scene = await ItemScene.StartAsync(isRelayed: false);
        var routes = scene.ClientProxy.Server.Get<RouteTable>();
        Assert.True(routes.TryGet(Id, out var endpoint));
        var tunnel = ((LocalUpstream)endpoint.Upstreams[0]).Record!;
        scene.Change("namespaces: {}");

        var late = LocalUpstream.Unregistered(tunnel, Id, PacedClock.Shared);

        Assert.True(routes.Policies.Merge([late]).IsPrivate);
        Assert.True(late.HasLostRule(isReserved: false));
    }

    private static StreamOpen OpenOf(string endpointId) => new() { EndpointId = endpointId, Protocol = EndpointProtocol.Tcp };

    private static Task<TestAgent> ConnectJobAsync(ItemScene scene, string account) =>
        TestAgent.ConnectAsync(scene.ClientProxy.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: scene.Access.Token(account));

    private static Task<string> AskForTunnelAsync(ItemScene scene) =>
        TestCustomers.RefusalAsync(scene.ClientProxy.Server.Server.ProxyAddress, scene.Access.Token("jobs/sync"), "/pico/v1/forward");

    private static async Task<string?> FindRefusalAsync(ItemScene scene, string account, string endpointId)
    {
        await using var job = await ConnectJobAsync(scene, account);
        try
        {
            await (await job.Tunnel.OpenAsync(OpenOf(endpointId), Stop)).DisposeAsync();
            return null;
        }
        catch (StreamException refusal)
        {
            return $"{refusal.Error} {refusal.Message}";
        }
    }
}

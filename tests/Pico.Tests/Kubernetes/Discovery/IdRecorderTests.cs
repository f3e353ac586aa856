using System.Net;
using Pico.Core.Customers;
using Pico.Model;
using Pico.Model.Catalog;
using Pico.Server.Auth.Catalog;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Kubernetes.Discovery;

/// <summary>At real servers, an endpoint ID belongs to the first namespace that registers it.</summary>
public sealed class IdRecorderTests : IAsyncDisposable
{
    private const string Resources = "/apis/pico.dev/v1alpha1/namespaces/";
    private const string OfShop = "endpoint orders belongs to namespace shop";

    private readonly RegistryScene _scene = new();

    private FakeApiServer Api => _scene.Api;

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Fact(Timeout = 120_000)]
    public async Task Copy_InAnotherNamespace_IsRefused_AlsoWithoutTheOriginalAndAtANewServer()
    {
        var server = await _scene.StartAsync();
        var (original, copy) = (await _scene.ConnectAsync(server, "shop"), await _scene.ConnectAsync(server, "other"));

        Assert.Null(await original.RegisterAsync("Orders"));
        Assert.Equal("orders=shop", _scene.Entries);
        Assert.EndsWith(OfShop, await copy.RegisterAsync("orders"), StringComparison.Ordinal);
        Assert.Null(await copy.RegisterAsync("own"));

        var next = await _scene.StartAsync();
        Assert.EndsWith(OfShop, await (await _scene.ConnectAsync(next, "other")).RegisterAsync("orders"), StringComparison.Ordinal);
        Assert.Null(await (await _scene.ConnectAsync(next, "shop")).RegisterAsync("orders"));
    }

    [Fact(Timeout = 120_000)]
    public async Task PicoEndpoint_OfAnotherNamespace_TakesNeitherTheIdNorItsAccess_AlsoAtAServerThatStarts()
    {
        _scene.Edit("orders: shop");
        Api.Put(Resources + "other/picoendpoints/thief", Manifests.ForPods("orders", "web", more: "  access: {networks: [192.0.2.0/24]}"));
        var isRecordLate = true;
        Api.Intercept = request => isRecordLate && request.RequestUri!.AbsolutePath.EndsWith("/configmaps", StringComparison.Ordinal)
            ? FakeApiServer.Fail(HttpStatusCode.ServiceUnavailable, "away")
            : null;
        var server = await _scene.StartAsync();
        var (owner, thief) = (await _scene.ConnectAsync(server, "shop"), await _scene.ConnectAsync(server, "other"));
        Assert.EndsWith("cannot record the namespace of endpoint orders yet: away", await thief.RegisterAsync("orders"), StringComparison.Ordinal);

        isRecordLate = false;
        await RecordOf(server).Known;

        Assert.EndsWith(OfShop, await thief.RegisterAsync("orders"), StringComparison.Ordinal);
        Assert.Null(await owner.RegisterAsync("orders"));
        Assert.False(server.Get<EndpointCatalog>().Find("orders").Policy.Access.Restricts);
    }

    [Fact(Timeout = 240_000)]
    public async Task NewId_OfTwoNamespacesAtTwoServersAtOnce_GoesToExactlyOne()
    {
        TestAgent[] agents = [await _scene.ConnectAsync(await _scene.StartAsync(), "a"), await _scene.ConnectAsync(await _scene.StartAsync(), "b")];

        for (var round = 0; round < 100; round++)
        {
            var refusals = await Task.WhenAll(agents.Select(agent => agent.RegisterAsync($"id-{round}")));

            var winner = (string?)Api.Get(RegistryScene.Path)!["data"]![$"id-{round}"];
            var loss = $"endpoint_not_permitted: endpoint id-{round} belongs to namespace {winner}";
            Assert.Equal(winner == "a" ? [null, loss] : (string?[])[loss, null], refusals);
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task ManyNewIds_AtThreeServersAtOnce_AreAllAdmittedAtTheirFirstTry_ByFewWrites()
    {
        TestServer[] servers = [await _scene.StartAsync(), await _scene.StartAsync(), await _scene.StartAsync()];
        var agents = new List<TestAgent>();
        for (var team = 0; team < 10; team++)
            agents.Add(await _scene.ConnectAsync(servers[team % 3], $"team-{team}"));

        var refusals = await Task.WhenAll(Enumerable.Range(0, 500).Select(number => agents[number % 10].RegisterAsync($"id-{number}")));

        Assert.All(refusals, Assert.Null);
        Assert.Equal(500, servers.Sum(server => server.Get<RouteTable>().Count));
        Assert.InRange(Api.Count("PATCH"), 3, 100);
    }

    [Fact(Timeout = 120_000)]
    public async Task KnownId_CostsNoRequest_WhetherItIsAdmittedOrRefused()
    {
        _scene.Edit("orders: shop");
        var server = await _scene.StartAsync();
        await Eventually.TrueAsync(() => RecordOf(server).FindRolloutObstacle() is null);
        var before = CountCalls();

        for (var pod = 0; pod < 20; pod++)
        {
            Assert.Null(await (await _scene.ConnectAsync(server, "shop")).RegisterAsync("orders"));
            Assert.NotNull(await (await _scene.ConnectAsync(server, "other")).RegisterAsync("orders"));
        }

        Assert.Equal(before, CountCalls());

        int CountCalls() => Api.Requests.ToArray().Count(request => !request.Contains("watch=true", StringComparison.Ordinal));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(HttpStatusCode.ServiceUnavailable, "yet: no")]
    [InlineData(HttpStatusCode.Forbidden, "permission to list, watch and patch the ConfigMap pico/pico-ids: no")]
    public async Task ApiServer_ThatFails_LetsKnownIdsWork_AndNewOnesWait(HttpStatusCode status, string reason)
    {
        _scene.Edit("orders: shop");
        var agent = await _scene.ConnectAsync(await _scene.StartAsync(), "shop");
        _scene.FailWrites(status);

        Assert.EndsWith(reason, await agent.RegisterAsync("new"), StringComparison.Ordinal);
        Assert.Null(await agent.RegisterAsync("orders"));

        _scene.FailWrites(null);
        await Eventually.TrueAsync(async () => await agent.RegisterAsync("new") is null);
    }

    [Fact(Timeout = 120_000)]
    public async Task Write_ThatHangs_DelaysNoKnownId_AndEndsInARefusal()
    {
        _scene.Edit("orders: shop");
        var agent = await _scene.ConnectAsync(await _scene.StartAsync(), "shop");
        Api.Intercept = static request => request.Method == HttpMethod.Patch ? FakeApiServer.Hang() : null;

        var waiting = agent.RegisterAsync("new");
        var withdrawn = agent.RegisterAsync("withdrawn");
        Assert.Null(await agent.RegisterAsync("orders"));
        await agent.Tunnel.DeregisterAsync(2, TestContext.Current.CancellationToken);

        Assert.Equal("The agent has withdrawn the registration.", await withdrawn);
        Assert.EndsWith("the API server has not confirmed it within 5 s", await waiting, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task Administrator_SharesAnId_AndMovesIt()
    {
        var server = await _scene.StartAsync();
        var (first, second) = (await _scene.ConnectAsync(server, "shop"), await _scene.ConnectAsync(server, "other"));
        Assert.Null(await first.RegisterAsync("orders"));

        _scene.Edit("orders: 'shop, Other'");
        await Eventually.TrueAsync(async () => await second.RegisterAsync("orders") is null);
        Assert.False(first.Handler.RegistrationEnded.Task.IsCompleted);

        _scene.Edit("orders: other");
        Assert.EndsWith("belongs to namespace other", (await first.Handler.RegistrationEnded.Task).Item2, StringComparison.Ordinal);
        Assert.False(second.Handler.RegistrationEnded.Task.IsCompleted);
    }

    [Fact(Timeout = 120_000)]
    public async Task Record_ThatIsDeleted_StillApplies_AndItsEmptySuccessorGetsTheServedIds()
    {
        var server = await _scene.StartAsync();
        var (owner, copy) = (await _scene.ConnectAsync(server, "shop"), await _scene.ConnectAsync(server, "other"));
        Assert.Null(await owner.RegisterAsync("orders"));

        Api.Remove(RegistryScene.Path);
        await Eventually.TrueAsync(() => RecordOf(server).Obstacle is not null);
        Assert.EndsWith(OfShop, await copy.RegisterAsync("orders"), StringComparison.Ordinal);
        Assert.Contains("pico/pico-ids does not exist", await copy.RegisterAsync("new"), StringComparison.Ordinal);

        Api.Put(RegistryScene.Path, "{}");
        await Api.WaitAsync(_ => _scene.Entries == "orders=shop", "the served ID is recorded again");
        Assert.False(owner.Handler.RegistrationEnded.Task.IsCompleted);
    }

    [Fact(Timeout = 120_000)]
    public async Task Record_ReplacedWithTheChartsBlankOne_GetsItsEntriesBack_ButNotIfItWasEmptiedOnPurpose()
    {
        _scene.Edit("idle: shop, shared: 'a,b'");
        var server = await _scene.StartAsync();

        Api.Put(RegistryScene.Path, "{}");
        await Api.WaitAsync(_ => _scene.Entries == "idle=shop shared=a,b", "the entries are back");

        var emptied = Api.Get(RegistryScene.Path)!;
        emptied.Remove("data");
        Api.Put(RegistryScene.Path, emptied);
        await Eventually.TrueAsync(() => RecordOf(server).NamespacesOf("idle") is null);
    }

    [Fact(Timeout = 120_000)]
    public async Task Reservation_ThatHasRefusedACopy_OutlastsItsResource_UnlessAStoresRuleHasTheId()
    {
        Api.Put(Resources + "shop/picoendpoints/orders", Manifests.ForPods("orders", "web"));
        Api.Put(Resources + "shop/picoendpoints/catalog", Manifests.ForPods("catalog", "web"));
        var server = await _scene.StartAsync(new() { ["store"] = ["catalog"] });
        var copy = await _scene.ConnectAsync(server, "other");
        Assert.NotNull(await copy.RegisterAsync("catalog"));
        Assert.EndsWith(OfShop, await copy.RegisterAsync("orders"), StringComparison.Ordinal);
        await Eventually.TrueAsync(() => RecordOf(server).NamespacesOf("orders") is not null);

        Api.Remove(Resources + "shop/picoendpoints/orders");
        await Eventually.TrueAsync(() => server.Get<EndpointCatalog>().Find("orders").ResourceNamespace is null);

        Assert.EndsWith(OfShop, await copy.RegisterAsync("orders"), StringComparison.Ordinal);
        Assert.Equal("orders=shop", _scene.Entries);
    }

    [Fact(Timeout = 120_000)]
    public async Task Reservation_ThatAnotherNamespaceWaitsFor_OutlastsATypo_AlsoIfNoAgentHasAsked()
    {
        var server = await _scene.StartAsync(new() { ["store"] = ["catalog"] });
        foreach (var id in (string[])["alone", "twice", "catalog", "orders"])
            Api.Put($"{Resources}shop/picoendpoints/{id}", Manifests.ForPods(id, "web"));
        Api.Now += TimeSpan.FromMinutes(1);
        Api.Put(Resources + "shop/picoendpoints/again", Manifests.ForPods("twice", "web"));
        Api.Put(Resources + "other/picoendpoints/catalog", Manifests.ForPods("catalog", "web"));
        Api.Put(Resources + "other/picoendpoints/orders", Manifests.ForPods("orders", "web"));
        await Eventually.TrueAsync(() => RecordOf(server).NamespacesOf("orders") is not null);

        Api.Put(Resources + "shop/picoendpoints/orders", Manifests.ForPods("orders", "web", more: "  access: {netwroks: [10.0.0.0/8]}"));
        await Eventually.TrueAsync(() => server.Get<EndpointCatalog>().Find("orders").ResourceNamespace is null);

        Assert.EndsWith(OfShop, await (await _scene.ConnectAsync(server, "other")).RegisterAsync("orders"), StringComparison.Ordinal);
        Assert.Equal("orders=shop", _scene.Entries);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(CheckEndpoint.Name, false)]
    [InlineData("test", true)]
    public async Task Check_LeavesNoEntry_AndGetsNoOtherNamespacesId(string name, bool isDry)
    {
        _scene.Edit("orders: shop");
        var server = await _scene.StartAsync();
        var check = await _scene.ConnectAsync(server, "other", name, isDry);

        Assert.Null(await check.RegisterAsync("free"));
        Assert.EndsWith(OfShop, await check.RegisterAsync("orders"), StringComparison.Ordinal);

        Assert.Null(await (await _scene.ConnectAsync(server, "shop")).RegisterAsync("later"));
        Assert.Equal("later=shop orders=shop", _scene.Entries);
    }

    [Fact(Timeout = 120_000)]
    public async Task IdThatAStoresRuleNames_NeedsTheRulesNamespace_OrAnEntry()
    {
        var server = await _scene.StartAsync(new() { ["shop"] = ["catalog", "stock", "store-*"] });
        var (namesake, stranger) = (await _scene.ConnectAsync(server, "shop"), await _scene.ConnectAsync(server, "other"));

        Assert.EndsWith(
            """kubectl patch configmap pico-ids --namespace pico --patch '{"data":{"catalog":"other"}}'""",
            await stranger.RegisterAsync("catalog"), StringComparison.Ordinal);
        Assert.Null(await namesake.RegisterAsync("stock"));
        Assert.Null(await stranger.RegisterAsync("store-web"));

        _scene.Edit("catalog: other");
        await Eventually.TrueAsync(async () => await stranger.RegisterAsync("catalog") is null);
    }

    [Fact(Timeout = 120_000)]
    public async Task Customer_GetsARecordedId_OnlyOnceTheControllerHoldsItForThem()
    {
        var server = await _scene.StartAsync();
        var team = await _scene.ConnectAsync(server, "shop");
        Assert.Null(await team.RegisterAsync("acme-web"));
        var secret = CustomerSecret.Create();
        var resource = Manifests.Parse($"spec: {{credentials: [{{sha256: '{CustomerSecret.Hash(secret)}'}}], endpoints: [{{name: web}}]}}");

        Api.Put(Resources + "pico/picocustomers/acme", resource);
        await Eventually.TrueAsync(() => server.Get<EndpointCatalog>().Customers.Find("acme") is not null);
        var customer = await _scene.ConnectByTokenAsync(server, secret);
        Assert.Contains("belongs to pods in the server's cluster", await customer.RegisterAsync("acme-web"), StringComparison.Ordinal);
        Assert.Null(await team.RegisterAsync("acme-web"));

        resource["status"] = Manifests.Parse("heldIds: [acme-web]");
        Api.Put(Resources + "pico/picocustomers/acme", resource);
        await team.Handler.RegistrationEnded.Task;
        Assert.Null(await customer.RegisterAsync("acme-web"));
    }

    [Fact(Timeout = 120_000)]
    public async Task LeftoverMigration_SharesNoId_AndIsRemovedAfterItsDeadline()
    {
        const string Annotation = "pico.dev/migration-until";
        Api.Put(RegistryScene.Path, Manifests.Parse($"metadata: {{annotations: {{{Annotation}: '{Api.Now.AddMinutes(10):s}Z'}}}}\ndata: {{orders: shop}}"));
        var other = await _scene.ConnectAsync(await _scene.StartAsync(), "other");
        Assert.EndsWith(OfShop, await other.RegisterAsync("orders"), StringComparison.Ordinal);

        Api.Now += TimeSpan.FromMinutes(13);
        Assert.Null(await other.RegisterAsync("later")); // its write shows the API server's time

        await Api.WaitAsync(_ => Api.Get(RegistryScene.Path)!["metadata"]!["annotations"]?[Annotation] is null, "the annotation is gone");
        Assert.Equal("later=other orders=shop", _scene.Entries);
    }

    private static IIdRegistry RecordOf(TestServer server) => server.Get<EndpointCatalog>().ClaimSource!.Registry!;
}

using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Discovery;
using Pico.Model.Customers;
using Pico.Server.Hosting;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Catalog;

/// <summary>
/// Who reaches a PicoEndpoint with <c>access.clients</c>. Real agents of the namespace <c>shop</c> serve it, as those of annotated pods do:
/// they know no rule. Each server reads an API server of its own, so that either can be late.
/// </summary>
public sealed class ResourceClientsTests : IAsyncDisposable
{
    private const string Id = AccessScene.Database;
    private const string Listed = "access: {clients: [jobs/sync, jobs/other]}";
    private const string OnlyOther = "access: {clients: [jobs/other]}";

    private readonly FakeApiServer _atTunnelsNode = new();
    private readonly FakeApiServer _atClientsNode = new();
    private readonly List<KubeAccess> _connections = [];
    private AccessScene _scene = null!;

    private TestServer ClientsNode => _scene.ClientProxy.Server;

    private TestServer TunnelsNode => _scene.ClientProxy.TunnelNode;

    public async ValueTask DisposeAsync()
    {
        await _scene.DisposeAsync();
        _connections.ForEach(connection => connection.Dispose());
        _atTunnelsNode.Dispose();
        _atClientsNode.Dispose();
        Assert.DoesNotContain("Internal error", $"{_scene.ClientProxy.Log}", StringComparison.Ordinal);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Endpoint_OnEveryWay_AdmitsOnlyItsClientsAndTokensThatNameIt(bool isRelayed)
    {
        await StartAsync(isRelayed);

        foreach (var way in WayIn.OfAccounts)
            Assert.True(await _scene.ServesAsync(way, _scene.Token("jobs/sync")), way);
        foreach (var way in WayIn.All)
            Assert.True(await _scene.ServesAsync(way, _scene.ClientProxy.Token(WayIn.EndpointOf(way))), way);
        await AssertStrangersAreRefusedAsync();
    }

    [Fact(Timeout = 180_000)]
    public async Task Refusal_NamesTheLineToAdd_AndDoesNotTellWhetherTheIdExists()
    {
        await StartAsync(isRelayed: false);

        var refusal = await FindRefusalAsync(_scene.Token("third/job"), Id);

        Assert.Contains("add 'clients: [third/job]' to the PicoEndpoint's spec.access", refusal, StringComparison.Ordinal);
        Assert.Equal(refusal!.Replace(Id, "acme-none", StringComparison.Ordinal), await FindRefusalAsync(_scene.Token("third/job"), "acme-none"));
        var anonymous = await FindRefusalAsync(token: null, Id);
        Assert.Equal(anonymous!.Replace(Id, "acme-none", StringComparison.Ordinal), await FindRefusalAsync(token: null, "acme-none"));
    }

    [Theory(Timeout = 180_000)]
    [InlineData(OnlyOther, false, true)]
    [InlineData(OnlyOther, true, true)]
    [InlineData(OnlyOther, true, false)]
    [InlineData("access: {clients: []}", true, true)]
    [InlineData("access: {clients: [jobs/sync], tokn: true}", false, true)]
    [InlineData("access: {clients: [jobs/sync], tokn: true}", true, true)]
    [InlineData(null, false, true)]
    [InlineData(null, true, true)]
    [InlineData(null, true, false)]
    public async Task Client_ThatIsNoLongerListed_AtEitherNode_LosesItsConnection_AndNoStrangerGetsIn(string? access, bool isRelayed, bool isAtTunnelsNode)
    {
        await StartAsync(isRelayed);
        await using var removed = await OpenAsync(_scene.Token("jobs/sync"));
        await using var named = await OpenAsync(_scene.ClientProxy.Token(Id));

        Apply(access, isAtTunnelsNode, !isAtTunnelsNode);

        await removed.AssertCutAsync();
        await _scene.UntilRefusedAsync("jobs/sync");
        await named.EchoAsync();
        await AssertStrangersAreRefusedAsync();
        Apply(Listed);
        await _scene.UntilServedAsync("jobs/sync");
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Clients_AddedToAnOpenEndpoint_HideItAtANodeThatIsLate_AndRemovingThemOpensItAgain(bool isRelayed)
    {
        await StartAsync(isRelayed, access: "maxStreams: 100");
        await using var anonymous = await OpenAsync(token: null);
        await using var byPrefix = await OpenAsync(_scene.ClientProxy.Token("acme-*"));

        Apply(Listed, atClientsNode: false);

        await anonymous.AssertCutAsync();
        await byPrefix.AssertCutAsync();
        await Eventually.TrueAsync(() => IsHidden(Id) && IsHidden(AccessScene.Web));
        await AssertStrangersAreRefusedAsync();

        Apply("maxStreams: 100");

        foreach (var way in ItemScene.OpenWays)
            await Eventually.TrueAsync(() => _scene.ServesAsync(way, ""));

        bool IsHidden(string id) => ClientsNode.Get<RouteTable>().TryGet(id, out var endpoint) && endpoint.Policy.IsHidden;
    }

    [Fact(Timeout = 180_000)]
    public async Task SecondReplica_AtAnotherNode_RegistersAndRenewsItsToken()
    {
        await StartAsync(isRelayed: true);
        await using var replica = await ConnectAgentAsync(ClientsNode, _scene.AgentToken("shop"));
        Assert.Null(await replica.RegisterAsync(Id));

        Assert.Null(await replica.Tunnel.Renewals.AskAsync(new(_scene.AgentToken("shop"))).WaitAsync(Stop));

        await using var open = await OpenAsync(_scene.Token("jobs/sync"), greeting: "other");
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task OtherAgent_WithATokenThatNamesTheId_NeverGetsAServiceAccount(bool isRelayed)
    {
        await StartAsync(isRelayed, configure: options => options.Upstream.Auth.Secret = TokenMint.Secret);
        var token = TokenMint.Create("HS256", _scene.ClientProxy.Date.GetUtcNow(), new { endpoints = new[] { Id } });
        await using var rival = await ConnectAgentAsync(TunnelsNode, token);
        Assert.Null(await rival.RegisterAsync(Id));
        await ClientsNode.StatusAsync(status => status.Endpoints.Any(endpoint => endpoint is { Id: Id, UpstreamCount: 2 }));

        // The stream expects the greeting of the namespace's own service.
        for (var i = 0; i < 20; i++)
            Assert.True(await _scene.ServesAsync(WayIn.ForwardTcp, _scene.Token("jobs/sync")));

        await _scene.ClientProxy.StopAgentsAsync(remaining: 1);
        Assert.NotNull(await FindRefusalAsync(_scene.Token("jobs/sync"), Id));
    }

    [Fact(Timeout = 180_000)]
    public async Task Client_ReachesNoAgentOfAnotherNamespace_AtANodeThatHasNotReadTheResource()
    {
        await StartAsync(isRelayed: true);
        _atTunnelsNode.Put(RegistryScene.Path, Manifests.Parse("data: {acme-shared: third}"));
        await using var third = await ConnectAgentAsync(TunnelsNode, _scene.AgentToken("third"));
        Assert.Null(await third.RegisterAsync("acme-shared"));
        await ClientsNode.StatusAsync(status => status.Endpoints.Any(endpoint => endpoint.Id == "acme-shared"));

        _atClientsNode.Put(PathOf("shop", "shared"), Resource("acme-shared", Listed));

        await Eventually.TrueAsync(() => ClientsNode.Get<RouteTable>().Catalog.Find("acme-shared").HasResourceClients);
        Assert.Contains("No agent of the namespace", await FindRefusalAsync(_scene.Token("jobs/sync"), "acme-shared"), StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task ThirdTeamsResource_WithTheSameId_ListsNobody_AlsoWhileTheOwnersIsDeleted()
    {
        await StartAsync(isRelayed: false);
        var catalog = ClientsNode.Get<RouteTable>().Catalog;

        _atTunnelsNode.Put(PathOf("third", "db"), Resource(Id, "access: {clients: [third/job]}"));
        Apply(null);

        await Eventually.TrueAsync(() => catalog.Find(AccessScene.Web).ResourceNamespace is null);
        Assert.Empty(catalog.Find(Id).Clients);
        await AssertStrangersAreRefusedAsync();
    }

    [Fact(Timeout = 180_000)]
    public async Task Status_ShowsTheClients_AndWhoWasRefused()
    {
        await StartAsync(isRelayed: true);
        await FindRefusalAsync(_scene.Token("third/job"), Id);

        var (_, output, _) = await CommandLine.RunAsync(["status", "endpoint", Id, "--server", $"http://{ClientsNode.Server.AdminAddress}"]);

        Assert.Matches("clients: +jobs/sync, jobs/other", output);
        Assert.Matches("access +private +PicoEndpoint", output);
        Assert.Contains("third/job is not in 'clients' of the PicoEndpoint", output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task Lookup_AmongAThousandResources_AllocatesNothing()
    {
        for (var i = 0; i < 1000; i++)
            _atTunnelsNode.Put(PathOf($"team-{i}", "db"), Resource($"team-{i}-db", $"access: {{clients: [jobs/sync-{i}]}}"));
        await StartAsync(isRelayed: false);
        var catalog = ClientsNode.Get<RouteTable>().Catalog;
        Assert.False(CustomerClients.Admit(catalog.Find("team-998-db").Clients, "jobs/sync-999"));

        var before = GC.GetAllocatedBytesForCurrentThread();
        var isListed = CustomerClients.Admit(catalog.Find("team-999-db").Clients, "jobs/sync-999");

        Assert.Equal((true, before), (isListed, GC.GetAllocatedBytesForCurrentThread()));
    }

    private static string PathOf(string @namespace, string name) => $"/apis/pico.dev/v1alpha1/namespaces/{@namespace}/picoendpoints/{name}";

    private static JsonObject Resource(string id, string access) => Manifests.ForPods(id, "app", more: $"  {access}");

    private static Task<TestAgent> ConnectAgentAsync(TestServer node, string token) => TestAgent.ConnectAsync(node, token: token, serve: async stream =>
    {
        await stream.WriteAsync("other"u8.ToArray());
        await TestAgent.EchoAsync(stream);
    });

    private async Task StartAsync(bool isRelayed, string access = Listed, Action<ServerOptions>? configure = null)
    {
        _atTunnelsNode.Put(RegistryScene.Path, "{}");
        _atClientsNode.Put(RegistryScene.Path, "{}");
        Apply(access);
        _scene = await AccessScene.StartWithoutCustomersAsync(isRelayed, options =>
        {
            var api = isRelayed && options.NodeId == "node-1" ? _atClientsNode : _atTunnelsNode;
            _connections.Add(KubeAccess.Over(api.Connect(PacedClock.Shared), "pico"));
            options.Upstream.Auth.ClaimSource =
                new EndpointClaims(_connections[^1], [], NullLoggerFactory.Instance, PacedClock.Shared, "pico", ("pico", "pico-ids"));
            options.Proxy.OpenEndpoints = ["acme-*", "wiki-*"];
            configure?.Invoke(options);
        });
        foreach (var name in (string[])["acme", "wiki"])
            await _scene.ClientProxy.StartAgentAsync(name, _scene.AddressOf(name), _scene.AgentToken("shop"));
        if (access == Listed)
            await _scene.UntilServedAsync("jobs/sync");
    }

    // Gives both resources this field. Null deletes them.
    private void Apply(string? access, bool atTunnelsNode = true, bool atClientsNode = true)
    {
        foreach (var api in new[] { atTunnelsNode ? _atTunnelsNode : null, atClientsNode ? _atClientsNode : null }.OfType<FakeApiServer>())
        {
            foreach (var id in (string[])[Id, AccessScene.Web])
            {
                if (access is null)
                    api.Remove(PathOf("shop", id));
                else
                    api.Put(PathOf("shop", id), Resource(id, access));
            }
        }
    }

    // A dedicated port admits a token for a prefix, as it does for a customer's endpoint.
    private async Task AssertStrangersAreRefusedAsync()
    {
        var served = _scene.Served;
        foreach (var way in WayIn.All)
        {
            Assert.False(await _scene.ServesAsync(way, ""), way);
            Assert.False(await _scene.ServesAsync(way, _scene.Token("third/job")), way);
            if (!way.StartsWith("own-port", StringComparison.Ordinal))
                Assert.False(await _scene.ServesAsync(way, _scene.ClientProxy.Token($"{WayIn.EndpointOf(way)[..4]}-*")), way);
        }

        Assert.Equal(served, _scene.Served);
    }

    private Task<TestAgent> ConnectClientAsync(string? token) =>
        TestAgent.ConnectAsync(ClientsNode.Server.ProxyAddress, path: "/pico/v1/forward", token: token);

    private async Task<ItemScene.OpenStream> OpenAsync(string? token, string greeting = "hello")
    {
        var client = await ConnectClientAsync(token);
        var stream = await client.Tunnel.OpenAsync(new() { EndpointId = Id, Protocol = EndpointProtocol.Tcp }, Stop);
        var open = new ItemScene.OpenStream(client, stream.AsStream());
        await open.Stream.ExpectAsync(greeting);
        return open;
    }

    private async Task<string?> FindRefusalAsync(string? token, string endpointId)
    {
        await using var client = await ConnectClientAsync(token);
        try
        {
            await (await client.Tunnel.OpenAsync(new() { EndpointId = endpointId, Protocol = EndpointProtocol.Tcp }, Stop)).DisposeAsync();
            return null;
        }
        catch (StreamException refusal)
        {
            return $"{refusal.Error} {refusal.Message}";
        }
    }
}

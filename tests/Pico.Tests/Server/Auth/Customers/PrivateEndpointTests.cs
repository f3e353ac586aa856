using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Customers;

/// <summary>Which ways lead to a customer's endpoint.</summary>
public sealed class PrivateEndpointTests
{
    private readonly TestCustomers _customers = new();

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task ProxyPort_OfANodeWithoutRecords_AnswersAsForAnUnknownEndpoint_UnlessTheTokenNamesItOrItIsPublic(string way)
    {
        var secret = _customers.Add("acme", "{name: web}");
        await using var site = await Site.StartAsync(way, nodes: 2, o =>
        {
            o.Upstream.Auth.CustomerSource = o.NodeId == "node-0" ? _customers : null;
            (o.Proxy.Auth.PublicKey, o.Proxy.OpenEndpoints) = (TokenMint.Es256Key, ["acme-*"]);
        });
        await using var agent = Agent(site.Cluster[0], $"acme-web/{(way.EndsWith('2') ? "h2c" : "http")}://127.0.0.1:{await site.AddServiceAsync()}", secret);
        await site.Cluster.KnowAsync("acme-web", 1);

        foreach (var node in new[] { 0, 1 })
        {
            foreach (var headers in new[] { [], [Bearer("*")], [Bearer("acme-*")], new[] { "Authorization: Bearer wrong" } })
            {
                var (unknown, hidden) = (await site.AskAsync(node, "GET acme-none", headers), await site.AskAsync(node, "GET acme-web", headers));
                Assert.Equal(("502 no_available_upstreams", unknown.Body), (hidden.Outcome, hidden.Body));
                Assert.Equal(unknown.Fields.Keys, hidden.Fields.Keys);
            }

            Assert.Equal("200", (await site.AskAsync(node, "GET acme-web", Bearer("acme-web"))).Outcome);
        }

        foreach (var (isPublic, status) in new[] { (true, 200), (false, 502) })
        {
            _customers.Change("acme", r => r with { Endpoints = [r.Endpoints[0] with { IsPublic = isPublic }] });
            await Eventually.TrueAsync(async () => (await site.AskAsync("GET acme-web")).Status == status);
        }
    }

    [Theory(Timeout = 120_000)]
    [InlineData(null, false)]
    [InlineData("acme-*", false)]
    [InlineData("acme-db", true)]
    public async Task Forward_ReachesIt_OnlyWithATokenThatNamesItInFull(string? permits, bool isReached)
    {
        var secret = _customers.Add("acme", "{name: db, access: {networks: [127.0.0.0/8]}}");
        await using var server = await TestServer.StartAsync(
            o => (o.Upstream.Auth.CustomerSource, o.Proxy.Auth.PublicKey) = (_customers, permits is null ? "" : TokenMint.Es256Key));
        await using var agent = await server.ServeTcpAsync("acme-db", secret);
        await using var client = await TestAgent.ConnectAsync(
            server.Server.ProxyAddress, path: "/pico/v1/forward", token: permits is null ? null : Token(permits));

        var failure = await OpenAsync("acme-db");

        Assert.Equal(isReached ? null : (await OpenAsync("acme-xy"))!.Replace("acme-xy", "acme-db", StringComparison.Ordinal), failure);

        async Task<string?> OpenAsync(string id) => (StreamException?)await Record.ExceptionAsync(async () =>
        {
            await using var stream = await client.Tunnel.OpenAsync(new StreamOpen { EndpointId = id, Protocol = EndpointProtocol.Tcp }, Stop);
        }) is { } refusal ? $"{refusal.Error} {refusal.Message}" : null;
    }

    [Fact(Timeout = 120_000)]
    public async Task Endpoint_IsAsPrivateAsItsEntry_WhateverItsAgentsCredential_AndHasItsEntrysSettings()
    {
        var secret = _customers.Add("acme", "{name: web, hostHeader: intranet}, {name: shop, public: true, hostHeader: intranet}");
        await using var site = await Site.StartAsync(configure: o =>
            (o.Upstream.Auth.CustomerSource, o.Upstream.Auth.PublicKey, o.Proxy.Ports) = (_customers, TokenMint.Es256Key, [Port("acme-web")]));
        var (server, service) = (site.Cluster[0], $"127.0.0.1:{await site.AddServiceAsync()}");
        await using var withJwt = Agent(server, $"acme-web/{service}", Token("acme-web"));
        await using var ofPublicEntry = Agent(server, $"acme-shop/{service}", Token("acme-shop"));
        await using var withoutEntry = Agent(server, $"acme-wiki/{service}", Token("acme-wiki"));
        foreach (var id in new[] { "acme-web", "acme-shop", "acme-wiki" })
            await site.Cluster.KnowAsync(id, 1);
        Assert.Equal("502 no_available_upstreams", (await site.AskAsync("GET acme-web")).Outcome);
        Assert.Equal("intranet", (await site.AskAsync("GET acme-shop"))["got-host"]);
        Assert.Equal("200", (await site.AskAsync("GET acme-wiki")).Outcome);

        await using var withSecret = Agent(server, $"acme-web/{service}", secret);
        await site.Cluster.KnowAsync("acme-web", 2);

        Assert.Equal("502 no_available_upstreams", (await site.AskAsync("GET acme-web")).Outcome);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        Assert.Equal("service", await http.GetStringAsync($"http://127.0.0.1:{(await server.PortAsync("acme-web")).Port}/", Stop));
    }

    [Fact(Timeout = 120_000)]
    public async Task NewEntry_ClosesAnAnonymousConnection_ToAnAgentWithAJwt()
    {
        await using var server = await TestServer.StartAsync(
            o => (o.Upstream.Auth.CustomerSource, o.Upstream.Auth.PublicKey) = (_customers, TokenMint.Es256Key));
        await using var agent = await server.ServeTcpAsync("acme-db", Token("acme-db"));
        await using var client = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward");
        var stream = (await client.Tunnel.OpenAsync(new StreamOpen { EndpointId = "acme-db", Protocol = EndpointProtocol.Tcp }, Stop)).AsStream();
        await stream.ExpectAsync("acme-db");

        _customers.Add("acme", "{name: db}");

        await Assert.ThrowsAnyAsync<IOException>(() => stream.ReadAsync(new byte[1], Stop).AsTask());
    }

    private static string Token(string permits) => TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow(), new { endpoints = new[] { permits } });

    private static string Bearer(string permits) => $"Authorization: Bearer {Token(permits)}";

    private static RunningAgent Agent(TestServer server, string endpoint, string token) => new(new AgentOptions
    {
        Endpoints = EndpointSpecParser.Parse([endpoint], []),
        Servers = [new($"ws://{server.Server.UpstreamAddress}")],
        Connections = 1,
        Token = token,
    });
}

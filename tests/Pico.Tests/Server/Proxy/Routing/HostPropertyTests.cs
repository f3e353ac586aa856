using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using TestService = Pico.Tests.Fixtures.Server.TestService;

namespace Pico.Tests.Server.Proxy.Routing;

/// <summary>No registration, resource or restart changes where a request goes, or whether its host refuses it.</summary>
public sealed class HostPropertyTests : IAsyncDisposable
{
    private const int Steps = 30;
    private const string Refused = "403 endpoint_not_permitted", Missing = "400 missing_endpoint", Offline = "502 no_available_upstreams";

    private static readonly string[] Ids = ["www", "gateway", "hooks", "shop"];

    private readonly Dictionary<string, TestAgent> _agents = [];
    private readonly TestClaims _claims = new();
    private TestServer _server = null!;

    [Theory(Timeout = 300_000)]
    [InlineData(1, "")]
    [InlineData(2, "")]
    [InlineData(3, "example.com")]
    [InlineData(4, "example.com,eu.example.com")]
    public async Task Request_AfterAnyHistory_GoesWhereTheConfigurationSays(int seed, string baseDomains)
    {
        var random = new Random(seed);
        var domains = baseDomains.Split(',');
        var history = new List<string>();
        await StartAsync(domains);

        for (var step = 0; step < Steps; step++)
        {
            history.Add(await ChangeAsync(random, domains));
            await using var client = new ClientProxyCaller(await PortClients.ConnectAsync(_server.Server.ProxyAddress.Port));
            foreach (var (host, header, expected) in ListRequests(baseDomains == "" ? ["localhost"] : domains))
            {
                var isOffline = Ids.Contains(expected) && !_agents.ContainsKey(expected);
                var outcome = await AskAsync(client, host, header);
                Assert.True(outcome == (isOffline ? Offline : expected), $"{host} with '{header}' got {outcome} after: {string.Join(", ", history)}");
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _agents.Values)
            await agent.DisposeAsync();
        _agents.Clear();
        await _server.DisposeAsync();
    }

    // Each request with its endpoint or refusal. That follows from the base domains alone.
    private static IEnumerable<(string Host, string? Header, string Expected)> ListRequests(string[] baseDomains) =>
        from label in Ids
        from domain in (string[])["localhost", "example.com", "eu.example.com", "shop.test"]
        from header in Ids.Prepend<string?>(null)
        let host = $"{label}.{domain}"
        let named = baseDomains.Contains(domain) && host != "gateway.example.com" ? label : null
        select (host, header, Expect(named, header));

    private static string Expect(string? named, string? header)
    {
        if (named is null || header is null)
            return named ?? header ?? Missing;
        return named == header ? named : Refused;
    }

    // Returns the endpoint that has answered, or the refusal.
    private static async Task<string> AskAsync(ClientProxyCaller client, string host, string? header)
    {
        await client.SendAsync($"GET / HTTP/1.1\r\nHost: {host}\r\n{(header is null ? "" : $"x-pico-endpoint: {header}\r\n")}\r\n");
        var outcome = await WaysIn.ReadOutcomeAsync(client);
        return outcome == "200" ? client.Heard[(client.Heard.LastIndexOf('\n') + 1)..] : outcome;
    }

    private async Task StartAsync(string[] domains) => _server = await TestServer.StartAsync(o =>
    {
        (o.Proxy.BaseDomains, o.OwnHosts) = (domains, ["gateway.example.com"]);
        (o.Proxy.RestartWait, o.Upstream.Auth.ClaimSource) = (TimeSpan.Zero, _claims);
    });

    private async Task<string> ChangeAsync(Random random, string[] domains)
    {
        var id = Ids[random.Next(Ids.Length)];
        switch (random.Next(10))
        {
            case 0:
                await DisposeAsync();
                await StartAsync(domains);
                return "restart";
            case 1 or 2:
                _claims.Claim(id, "team");
                return $"declare {id}";
            case 3:
                _claims.Claim(id, null);
                return $"delete {id}";
            default:
                return await ToggleAgentAsync(id);
        }
    }

    private async Task<string> ToggleAgentAsync(string id)
    {
        if (_agents.Remove(id, out var running))
        {
            await running.DisposeAsync();
            await Eventually.TrueAsync(() => !_server.Get<RouteTable>().TryGet(id, out _));
            return $"stop {id}";
        }

        _agents[id] = await TestAgent.ConnectAsync(_server, serve: TestService.Answering(id));
        Assert.Null(await _agents[id].RegisterAsync(id, EndpointProtocol.Http));
        return $"register {id}";
    }
}

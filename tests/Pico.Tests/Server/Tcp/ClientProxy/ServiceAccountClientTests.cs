using System.Net;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.ClientProxyCaller;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>ServiceAccounts as clients of the client proxy and of <c>forward</c>. The proxy port has no keys of its own, unless a test gives it some.</summary>
public sealed class ServiceAccountClientTests : IAsyncDisposable
{
    private const string Audience = "pico-clients.pico.pico", Forward = "forward", Plain = "plain";

    private readonly Accounts _cluster = new("key-1");
    private readonly DisposableStack _owned = new();
    private ClientProxyScene _scene = null!;

    public static TheoryData<string, string, bool> Withdrawals =>
    [
        .. from change in new[] { "unlisted", "revoked", "suspended" }
           from way in new[] { Connect, Forward }
           select (change, way, way == Forward),
    ];

    [Theory(Timeout = 120_000)]
    [InlineData(Forward, "jobs/sync", true)]
    [InlineData(Connect, "jobs/*", false)]
    public async Task ListedAccount_ReachesItsCustomer_AndIsNamedInTheLogAndTheList(string way, string item, bool isRelayed)
    {
        await StartAsync(isRelayed);
        await AddCustomerAsync("acme", $"tcp://{_scene.Service}", item);

        await using (await OpenAsync(way, Token("jobs/sync")))
        {
            var listed = await CommandLine.RunAsync(["status", "connections", "--server", $"http://{_scene.Server.Server.AdminAddress}"]);
            Assert.Matches("acme-net .*jobs/sync", listed.Out);
        }

        Assert.Matches("\"endpoint\":\"acme-net\".*\"subject\":\"jobs/sync\"", Assert.Single(await _scene.LinesAsync(1)));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task OtherTokens_AreRefused_AtEveryWayIn(bool hasKeys)
    {
        await StartAsync(isRelayed: true, o => o.Proxy.Auth.PublicKey = hasKeys ? TokenMint.Es256Key : "");
        await using var wiki = await Wiki.StartAsync("wiki");
        await AddCustomerAsync("acme", $"http://{wiki.Address}", "jobs/sync");
        await AddCustomerAsync("globex", $"http://{wiki.Address}", "jobs/other", "{name: net, public: true}");
        var now = _scene.Date.GetUtcNow();
        (string Token, string Endpoint)[] refused =
        [
            (Token("jobs/other"), "acme-net"),
            (Token("jobs-2/sync"), "acme-net"),
            (Token("jobs/sync", audience: "pico"), "acme-net"),
            (Token("jobs/sync", audience: "pico-clients.staging.pico"), "acme-net"),
            (new Accounts("key-1").Token(now, "jobs", Audience, "sync"), "acme-net"),
            (_cluster.Token(now.AddHours(-2), "jobs", Audience, "sync"), "acme-net"),
            (Token("jobs/sync"), "globex-net"),
        ];

        foreach (var way in new[] { Connect, Forward, Plain })
        {
            foreach (var (token, endpoint) in refused)
                Assert.Null(await TryGetAsync(way, token, endpoint));
            Assert.Equal("wiki", await TryGetAsync(way, Token("jobs/sync")));
        }

        Assert.Equal(3, wiki.Requests.Count);
        Assert.All(wiki.Requests, seen => Assert.DoesNotContain("uthorization", seen.Head, StringComparison.Ordinal));
        Assert.StartsWith("401 the token's audience", await TestCustomers.RefusalAsync(_scene.Server.Server.UpstreamAddress, Token("jobs/sync")));
    }

    [Fact(Timeout = 120_000)]
    public async Task UnlistedAccount_IsToldTheLineThatIsMissing_WhetherOrNotTheEndpointExists_AndGetsInOnceItIsThere()
    {
        await StartAsync();
        await AddCustomerAsync("acme", $"tcp://{_scene.Service}", "jobs/other");
        await using var forward = await TestAgent.ConnectAsync(_scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: Token("jobs/sync"));

        var ofAcme = await Assert.ThrowsAsync<StreamException>(async () => await forward.Tunnel.OpenAsync(OpenOf("acme-net"), Stop));
        var ofNobody = await Assert.ThrowsAsync<StreamException>(async () => await forward.Tunnel.OpenAsync(OpenOf("none-net"), Stop));
        _scene.Customers.Change("acme", record => record with { Clients = ["jobs/other", "jobs/sync"] });
        await using var stream = (await forward.Tunnel.OpenAsync(OpenOf("acme-net"), Stop)).AsStream();

        Assert.Contains("clients: [jobs/sync]", ofAcme.Message, StringComparison.Ordinal);
        Assert.Equal((ofAcme.Error, ofAcme.Message), (ofNobody.Error, ofNobody.Message.Replace("none-", "acme-", StringComparison.Ordinal)));
        await stream.ExpectAsync("hello");
    }

    [Fact(Timeout = 120_000)]
    public async Task DefaultToken_IsToldTheAudience_WhetherOrNotTheEndpointExists_AndStillReachesAPublicOne()
    {
        await StartAsync();
        await AddCustomerAsync("acme", $"tcp://{_scene.Service}", "jobs/sync");
        await AddCustomerAsync("globex", $"tcp://{_scene.Service}", "jobs/other", "{name: net, public: true}");
        var token = Token("jobs/sync", audience: "https://kubernetes.default.svc.cluster.local");

        var ofAcme = await Assert.ThrowsAsync<StreamException>(() => ForwardAsync(token, "acme-net"));
        var ofNobody = await Assert.ThrowsAsync<StreamException>(() => ForwardAsync(token, "none-net"));
        await using var open = await OpenAsync(Forward, token, "globex-net");

        Assert.Contains($"its audience is not '{Audience}'", ofAcme.Message, StringComparison.Ordinal);
        Assert.Equal((ofAcme.Error, ofAcme.Message), (ofNobody.Error, ofNobody.Message.Replace("none-", "acme-", StringComparison.Ordinal)));
    }

    [Fact(Timeout = 120_000)]
    public async Task DefaultToken_AtAPortWithKeys_IsToldTheAudience()
    {
        await StartAsync(configure: o => o.Proxy.Auth.PublicKey = TokenMint.Es256Key);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Authorization = new("Bearer", Token("jobs/sync", audience: "https://kubernetes.default.svc.cluster.local"));

        using var response = await http.GetAsync($"http://{_scene.Server.Server.ProxyAddress}/pico/v1/forward", Stop);

        Assert.Equal(HttpStatusCode.Unauthorized, response.StatusCode);
        Assert.Contains(Audience, await response.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task Node_ThatHasNotReadTheRecords_SendsAnAccountElsewhere()
    {
        await StartAsync(configure: o => o.Upstream.Auth.CustomerSource = new TestCustomers(isListed: false));
        await using var caller = await _scene.DialAsync();

        await caller.SendAsync($"GET /pico/v1/forward HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {Token("jobs/sync")}\r\n\r\n");

        Assert.Equal("503", await caller.ReadStatusAsync());
    }

    [Theory(Timeout = 120_000)]
    [InlineData("http", false)]
    [InlineData("http", true)]
    [InlineData("h2c", true)]
    [InlineData("tcp", true)]
    public async Task AgentWithAJwt_AtTheRecordsId_NeverServesAnAccount_AlsoBesideTheCustomersAgent(string scheme, bool isRelayed)
    {
        await StartAsync(isRelayed, o => (o.Upstream.Auth.Secret, o.Proxy.Auth.PublicKey) = (TokenMint.Secret, TokenMint.Es256Key));
        var protocols = scheme == "h2c" ? HttpProtocols.Http2 : HttpProtocols.Http1;
        await using var workload = await Wiki.StartAsync("workload", protocols);
        await using var customer = await Wiki.StartAsync("customer", protocols);
        StartAgent($"acme-net/{scheme}://{workload.Address}", TokenMint.Create("HS256", _scene.Date.GetUtcNow(), new { endpoints = new[] { "acme-net" } }));
        var secret = _scene.Customers.Add("acme", "{name: net}");
        _scene.Customers.Change("acme", record => record with { Clients = ["jobs/*"] });
        await Eventually.TrueAsync(async () => await TryGetAsync(Plain, _scene.Token("acme-net")) == "workload");

        foreach (var way in new[] { Connect, Forward, Plain })
            Assert.Null(await TryGetAsync(way, Token("jobs/sync")));

        StartAgent($"acme-net/{scheme}://{customer.Address}", secret);
        await Eventually.TrueAsync(async () => await TryGetAsync(Plain, Token("jobs/sync")) is not null);
        for (var round = 0; round < 9; round++)
        {
            // A token with a key reaches the workload too, and so leaves an idle stream to it.
            await Eventually.TrueAsync(async () => await TryGetAsync(Plain, _scene.Token("acme-net")) == "workload");
            Assert.Equal("customer", await TryGetAsync(new[] { Connect, Forward, Plain }[round % 3], Token("jobs/sync")));
        }
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Withdrawals))]
    public async Task Withdrawal_EndsTheAccountsConnection_AndNoOther(string change, string way, bool isRelayed)
    {
        await StartAsync(isRelayed);
        await AddCustomerAsync("acme", $"tcp://{_scene.Service}", "jobs/sync", "{name: net, public: true}");
        await AddCustomerAsync("globex", $"tcp://{_scene.Service}", "jobs/other");
        await using var session = await OpenAsync(way, Token("jobs/sync"));
        await using var other = await OpenAsync(way, Token("jobs/other"), "globex-net");

        if (change == "revoked")
            _scene.Options.Proxy.Auth.RevokedFeed.Set("jobs/sync");
        else
            _scene.Customers.Change("acme", record => change == "suspended" ? record with { IsSuspended = true } : record with { Clients = ["jobs/other"] });

        var cause = change switch { "revoked" => "token_revoked", "suspended" => "customer_suspended", _ => "access_withdrawn" };
        Assert.Matches($"^(?=.*\"subject\":\"jobs/sync\")(?=.*{cause})", Assert.Single(await _scene.LinesAsync(1)));
        await AssertRefusedAsync(way, change);
        await other.WriteAsync("still"u8.ToArray(), Stop);
        await other.ExpectAsync("still");
        Assert.DoesNotContain(_scene.Log.Messages, line => line.Message.Contains("revocation list has no effect", StringComparison.Ordinal));
    }

    [Fact(Timeout = 120_000)]
    public async Task AccountRemoved_OnlyAtTheTunnelsNode_EndsItsRelayedConnection_AndNotThatOfAListedOne()
    {
        var late = new TestCustomers();
        late.Set("acme", "{endpoints: [{name: net}], clients: [jobs/sync, jobs/other]}");
        await StartAsync(isRelayed: true, o => o.Upstream.Auth.CustomerSource = o.NodeId == "node-0" ? o.Upstream.Auth.CustomerSource : late);
        await AddCustomerAsync("acme", $"tcp://{_scene.Service}", "jobs/*");
        await using var session = await OpenAsync(Connect, Token("jobs/sync"));
        await using var other = await OpenAsync(Connect, Token("jobs/other"));

        _scene.Customers.Change("acme", record => record with { Clients = ["jobs/other"] });

        Assert.Matches("^(?=.*jobs/sync)(?=.*access_withdrawn)", Assert.Single(await _scene.LinesAsync(1)));
        await other.WriteAsync("still"u8.ToArray(), Stop);
        await other.ExpectAsync("still");
    }

    [Fact(Timeout = 120_000)]
    public async Task ClientsWithoutAToken_GetWhatTheyGetWithoutAccounts_ButConnectAsksForALogin()
    {
        await using var wiki = await Wiki.StartAsync("wiki");
        List<string> answers = [];
        foreach (var audience in new[] { "", Audience })
        {
            await StartAsync(configure: o => o.Proxy.ClientAudience = audience);
            await AddCustomerAsync("open", $"http://{wiki.Address}", "jobs/*", "{name: net, public: true}");
            await AddCustomerAsync("guarded", $"http://{wiki.Address}", "jobs/*", "{name: net, public: true, access: {token: true}}");
            await AddCustomerAsync("private", $"http://{wiki.Address}", "jobs/*");
            List<string> statuses = [];
            foreach (var line in new[] { "GET http://open-net.test/", "GET http://guarded-net.test/", "GET http://private-net.test/", "CONNECT a:1" })
            {
                await using var caller = await _scene.DialAsync();
                await caller.SendAsync($"{line} HTTP/1.1\r\nHost: {line.Split(' ')[1].Replace("http:", "").Trim('/')}\r\n\r\n");
                statuses.Add((await caller.ReadAsync(12))[^3..]);
            }

            answers.Add(string.Join(' ', statuses));
        }

        Assert.Equal(["200 401 502 400", "200 401 502 407"], answers);
    }

    [Theory]
    [InlineData("pico")]
    [InlineData("pico/")]
    [InlineData("pico-admin")]
    public void Audience_OfAgentsOrOfTheController_IsRefusedForClients(string audience)
    {
        var options = new ServerOptions { Proxy = { ClientAudience = audience } };
        options.Upstream.Issuers = [new() { Name = "cluster", HasPlatformKeys = true, IsLocal = true }];

        Assert.Equal("proxy.client-audience", Assert.Single(ServerOptionsValidator.Validate(options)).Key);
    }

    public ValueTask DisposeAsync() => _owned.DisposeAsync();

    private static StreamOpen OpenOf(string endpoint) => new() { EndpointId = endpoint, Protocol = EndpointProtocol.Tcp };

    private async Task StartAsync(bool isRelayed = false, Action<ServerOptions>? configure = null)
    {
        _scene = await ClientProxyScene.StartAsync(Configure, isRelayed);
        _owned.Add(_scene);

        void Configure(ServerOptions options)
        {
            (options.Proxy.Auth.PublicKey, options.Proxy.ClientAudience) = ("", Audience);
            options.Upstream.Platform = new(_ => Task.FromResult(_cluster.Jwks));
            options.Upstream.Issuers = [new() { Name = "cluster", HasPlatformKeys = true, IsLocal = true }];
            configure?.Invoke(options);
        }
    }

    private Task AddCustomerAsync(string name, string address, string client, string entry = "{name: net}") =>
        _scene.AddCustomerAsync(name, entry, address, [client]);

    private void StartAgent(string endpoint, string token) => _owned.Add(new RunningAgent(new AgentOptions
    {
        Endpoints = EndpointSpecParser.Parse([endpoint], []),
        Servers = [new($"ws://{_scene.TunnelNode.Server.UpstreamAddress}")],
        Connections = 1,
        Token = token,
        GracePeriod = TimeSpan.FromSeconds(1),
    }));

    private string Token(string account, string audience = Audience) =>
        _cluster.Token(_scene.Date.GetUtcNow(), account.Split('/')[0], audience, account.Split('/')[1]);

    // Opens a connection to the service that greets and echoes.
    private async Task<Stream> OpenAsync(string way, string token, string endpoint = "acme-net")
    {
        if (way == Connect)
            return await _scene.OpenAsync(Connect, endpoint, token);
        var stream = await ForwardAsync(token, endpoint);
        await stream.ExpectAsync("hello");
        return stream;
    }

    private async Task AssertRefusedAsync(string way, string change)
    {
        var token = Token("jobs/sync");
        if (way == Connect)
        {
            await using var caller = await _scene.DialAsync();
            Assert.Equal(change == "suspended" ? "503" : LoginRefused, await caller.AskAsync(Connect, "acme-net", token, _scene.Service));
        }
        else if (change == "revoked")
        {
            var refusal = await Assert.ThrowsAsync<WebSocketException>(() => ForwardAsync(token, "acme-net"));
            Assert.Contains("status code '401'", refusal.Message, StringComparison.Ordinal);
        }
        else
        {
            var refusal = await Assert.ThrowsAsync<StreamException>(() => ForwardAsync(token, "acme-net"));
            Assert.Contains(change == "suspended" ? "'acme-net' is suspended" : "endpoint_not_permitted", refusal.Message, StringComparison.Ordinal);
        }
    }

    private async Task<Stream> ForwardAsync(string token, string endpoint)
    {
        var forward = await TestAgent.ConnectAsync(_scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: token);
        _owned.Add(forward);
        return (await forward.Tunnel.OpenAsync(OpenOf(endpoint), Stop)).AsStream();
    }

    // Gives the name of the wiki that answers; null if the client is refused.
    private async Task<string?> TryGetAsync(string way, string token, string endpoint = "acme-net")
    {
        using var http = new HttpClient(way == Plain
            ? new SocketsHttpHandler { Proxy = new WebProxy($"http://{_scene.Server.Server.ProxyAddress}") }
            : new SocketsHttpHandler { UseProxy = false, ConnectCallback = async (_, _) => await EnterAsync() });
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{endpoint}.test/");
        if (way == Plain)
            request.Headers.Add("Proxy-Authorization", Basic(endpoint, token).Split(' ', 2)[1].Trim());
        try
        {
            using var response = await http.SendAsync(request, Stop);
            return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync(Stop) : null;
        }
        catch (HttpRequestException)
        {
            return null;
        }

        async Task<Stream> EnterAsync()
        {
            if (way == Forward)
                return await ForwardAsync(token, endpoint);
            var caller = await _scene.DialAsync();
            _owned.Add(caller);
            return await caller.AskAsync(Connect, endpoint, token, "wiki.corp:80") is Open ? caller.Stream : throw new IOException("The door refused.");
        }
    }
}

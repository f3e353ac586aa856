using System.Net;
using System.Text.RegularExpressions;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Proxy.WaysIn;

namespace Pico.Tests.Server.Proxy.Routing;

/// <summary>A host that names an endpoint reaches no other, unless a token permits that.</summary>
public sealed class PublishedHostTests
{
    private const string Refused = "403 endpoint_not_permitted";
    private const string Missing = "400 missing_endpoint";

    public static MatrixTheoryData<string, string> WaysAndDomains => new([Fresh, HandedOver, WaysIn.Http2], ["localhost", "test"]);

    public static TheoryData<string> Ways => [Fresh, HandedOver, WaysIn.Http2];

    // The chart's test does this.
    [Fact(Timeout = 120_000)]
    public async Task Check_WithAServerNameUnderTheBaseDomain_Passes()
    {
        using var authority = new TestAuthority("ca");
        using var tls = new TlsFolder();
        tls.Write(authority.Issue("pico.example.com"));
        await using var server = await TestServer.StartAsync(options =>
        {
            options.Proxy.BaseDomains = ["example.com"];
            tls.Set(options.Proxy.Tls);
        });

        var check = await CommandLine.RunAsync(
            "check", "--server", $"{server.Server.UpstreamAddress}", "--proxy", $"https://{server.Server.ProxyAddress}", "--requests", "1", "--timeout", "100s",
            "--proxy-server-name", "pico.example.com", "--server-tls.ca-file", CertificateFiles.WriteChain(tls.Path, "roots.pem", authority.Certificate));

        Assert.True(check.ExitCode == 0, check.Error);
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(WaysAndDomains))]
    public async Task Header_ReachesAnotherEndpoint_OnlyAtAHostThatNamesNone(string way, string domain)
    {
        await using var ways = await StartAsync(hasAuth: false, o =>
        {
            (o.Proxy.BaseDomains, o.OwnHosts) = (domain == "localhost" ? [] : [domain], [$"fenced.{domain}"]);
            ((TestClaims)o.Upstream.Auth.ClaimSource!).Claim("recorded", "shop");
        });
        (string Host, string Outcome)[] cases =
        [
            ($"ORDERS.{domain}", "200"),
            ("localhost:8000", "200"),
            ("10.0.0.1:8000", "200"),
            ("pico.example.com", "200"),
            ("db.example.com", "200"),
            ($"fenced.{domain}", "200"),
            ($"db.{new string('a', 400)}.com", "200"),
            ($"unknown.{domain}", Refused),
            ($"db.{domain}", Refused),
            ($"DB.{domain}.:8000", Refused),
            ($"nobody.{domain}", Refused),
            ($"recorded.{domain}", Refused),
        ];

        foreach (var (host, outcome) in cases)
            Assert.Equal((host, outcome), (host, await ways.AskAsync(way, "orders", Get(host))));
        Assert.Equal(Refused, await ways.AskAsync(way, "orders", Get($"db.{domain}", "unknown")));
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Ways))]
    public async Task Token_OverrulesTheHost_AlsoForAnOpenEndpoint(string way)
    {
        await using var ways = await StartAsync(hasAuth: true, o => o.Proxy.OpenEndpoints = ["orders"]);
        var foreign = TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow(), new { endpoints = new[] { "db" } });

        Assert.Equal("200", await ways.AskAsync(way, "orders", Get("orders.test")));
        Assert.Equal("401 unauthorized", await ways.AskAsync(way, "orders", Get("db.test")));
        Assert.Equal(Refused, await ways.AskAsync(way, "orders", Get("db.test") + $"Authorization: Bearer {foreign}\r\n"));
        Assert.Equal("200", await ways.AskAsync(way, "orders", Get("db.test") + AnyToken));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Fresh, false, "", "400 missing_endpoint")]
    [InlineData(HandedOver, false, "", "400 missing_endpoint")]
    [InlineData(Fresh, true, "", "407 unauthorized")]
    [InlineData(HandedOver, true, "", "407 unauthorized")]
    [InlineData(Fresh, true, "test", "200")]
    [InlineData(HandedOver, false, "test", "200")]
    public async Task ProxyRequest_IsRoutedByItsHost_OnlyUnderABaseDomain(string way, bool hasAuth, string domain, string outcome)
    {
        await using var ways = await StartAsync(hasAuth, o => (o.Proxy.OpenEndpoints, o.Proxy.BaseDomains) = (["orders"], [domain]));
        const string Request = "GET http://orders.test/ HTTP/1.1\r\nHost: orders.test\r\n";

        Assert.Equal(outcome, await ways.AskAsync(way, "orders", Request));
        Assert.Equal("200", await ways.AskAsync(way, "orders", Request + "x-pico-endpoint: orders\r\n"));
        Assert.Equal(domain == "" ? Missing : "200", await ways.AskAsync(way, "orders", Request + AnyToken));
        Assert.Equal(outcome, await ways.AskAsync(way, "orders", Request + "Authorization: Basic YW5uOnNlY3JldA==\r\n"));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("Host", "pico.example.com", true)]
    [InlineData("Host", "hooks.example.org", true)]
    [InlineData("Host", "db.example.com", true)]
    [InlineData("Host", "hooks.example.com", false)]
    [InlineData("x-pico-endpoint", "db", true)]
    [InlineData("x-pico-endpoint", "hooks", false)]
    public async Task Forward_ReachesOnlyTheEndpointThatItsGatewayNames(string header, string value, bool reaches)
    {
        await using var server = await TestServer.StartAsync(o => o.OwnHosts = ["pico.example.com"]);
        await using var agent = await server.ServeTcpAsync("db");
        Assert.Null(await agent.RegisterAsync("hooks", EndpointProtocol.Http));
        await using var forwarder = await TestAgent.ConnectAsync(
            server.Server.ProxyAddress, path: "/pico/v1/forward", configure: options => options.SetRequestHeader(header, value));

        var failure = await Record.ExceptionAsync(async () =>
        {
            await using var stream = await forwarder.Tunnel.OpenAsync(new() { EndpointId = "db", Protocol = EndpointProtocol.Tcp }, PortClients.Stop);
        });

        Assert.Equal(reaches, failure is null);
        Assert.Equal(!reaches, failure is StreamException && failure.Message.Contains("names an endpoint reaches no other", StringComparison.Ordinal));
        Assert.Equal(value == "hooks.example.com", failure?.Message.Contains("add hooks.example.com to their --own-hosts", StringComparison.Ordinal) == true);
        using var problems = await server.AdminAsync("/status?scope=cluster");
        Assert.Equal(!reaches, (await problems.Content.ReadAsStringAsync(PortClients.Stop)).Contains("access_refused", StringComparison.Ordinal));
    }

    // git, Java and browsers send their proxy login only after a 407.
    [Fact(Timeout = 120_000)]
    public async Task ProxyRequest_ForAnotherNetwork_IsAskedForALogin_EvenIfAllEndpointsAreOpen()
    {
        await using var ways = await StartAsync(hasAuth: true, o => o.Proxy.OpenEndpoints = ["*"]);

        Assert.Equal("407 unauthorized", await ways.AskAsync(Fresh, "orders", "GET http://orders.corp/ HTTP/1.1\r\nHost: orders.corp\r\n"));
        Assert.Empty(ways.Seen);
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Ways))]
    public async Task Host_WithABucketBeforeAnEndpoint_ReachesNeither(string way)
    {
        await using var ways = await StartAsync(hasAuth: false, o => o.Proxy.BaseDomains = []);

        foreach (var host in (string[])["orders.storage.example.com", "orders.storage.localhost"])
            Assert.Equal(Missing, await ways.AskAsync(way, "orders", $"PUT /key HTTP/1.1\r\nHost: {host}\r\nContent-Length: 0\r\n"));
        Assert.Empty(ways.Seen);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("Orders.shop.example:8443", null, false, 400, "the endpoint 'orders', add shop.example to the server's --proxy.base-domain", true)]
    [InlineData("orders.shop.example", null, true, 400, "add shop.example to the server's --proxy.base-domain", true)]
    [InlineData("scanner.shop.example", null, false, 400, "add shop.example to the server's --proxy.base-domain", false)]
    [InlineData("pico.example.com:8000", "orders", false, 403, "add pico.example.com to their --own-hosts", true)]
    [InlineData("pico.example.com", "orders", true, 401, "add pico.example.com to their --own-hosts", true)]
    public async Task Refusal_ForItsHost_NamesTheOption_AlsoInLogAndStatus(
        string host, string? endpoint, bool hasAuth, int status, string advice, bool isReported)
    {
        var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(
            o => (o.Proxy.Auth.PublicKey, o.Proxy.OpenEndpoints) = hasAuth ? (TokenMint.Es256Key, ["orders"]) : ("", o.Proxy.OpenEndpoints), log);
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("orders", EndpointProtocol.Http));
        using var http = new HttpClient { DefaultRequestHeaders = { Host = host } };
        if (endpoint is not null)
            http.DefaultRequestHeaders.Add("x-pico-endpoint", endpoint);

        foreach (var version in (Version[])[HttpVersion.Version11, HttpVersion.Version20])
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{server.Server.ProxyAddress}/")
            {
                Version = version,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            using var response = await http.SendAsync(request, PortClients.Stop);
            Assert.Equal(status, (int)response.StatusCode);
            Assert.Contains(advice, await response.Content.ReadAsStringAsync(PortClients.Stop), StringComparison.Ordinal);
        }

        var shown = await CommandLine.RunAsync("status", "--server", $"http://{server.Server.AdminAddress}");
        Assert.Equal(isReported, Regex.Replace(shown.Out, @"\s+", " ").Contains(advice, StringComparison.Ordinal));
        Assert.Equal(isReported, log.ToString().Contains(advice, StringComparison.Ordinal));
    }

    private static string Get(string host, string endpoint = "orders") => $"GET / HTTP/1.1\r\nHost: {host}\r\nx-pico-endpoint: {endpoint}\r\n";
}

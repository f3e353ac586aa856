using Pico.Server.Proxy.Routing;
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

    public static MatrixTheoryData<string, string> WaysAndDomains => new([Fresh, HandedOver, WaysIn.Http2], ["", "test"]);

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
            options.Proxy.BaseDomain = "example.com";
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
            o.Proxy.BaseDomain = domain;
            ((TestClaims)o.Upstream.Auth.ClaimSource!).Claim("recorded", "shop");
        });
        (string Host, string Outcome)[] cases =
        [
            ("ORDERS.test", "200"),
            ("localhost:8000", "200"),
            ("10.0.0.1:8000", "200"),
            ("pico.example.com", "200"),
            ("unknown.test", domain == "" ? "200" : Refused),
            ("db.test", Refused),
            ("DB.test.:8000", Refused),
            ($"db.{new string('a', 400)}.com", domain == "" ? Refused : "200"),
            ("nobody.test", Refused),
            ("recorded.test", Refused),
        ];

        foreach (var (host, outcome) in cases)
            Assert.Equal((host, outcome), (host, await ways.AskAsync(way, "orders", Get(host))));
        Assert.Equal(Refused, await ways.AskAsync(way, "orders", Get("db.test", "unknown")));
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
        await using var ways = await StartAsync(hasAuth, o => (o.Proxy.OpenEndpoints, o.Proxy.BaseDomain) = (["orders"], domain));
        const string Request = "GET http://orders.test/ HTTP/1.1\r\nHost: orders.test\r\n";

        Assert.Equal(outcome, await ways.AskAsync(way, "orders", Request));
        Assert.Equal("200", await ways.AskAsync(way, "orders", Request + "x-pico-endpoint: orders\r\n"));
        Assert.Equal(hasAuth ? "200" : outcome, await ways.AskAsync(way, "orders", Request + AnyToken));
        Assert.Equal(outcome, await ways.AskAsync(way, "orders", Request + "Authorization: Basic YW5uOnNlY3JldA==\r\n"));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("Host", "pico.example.com", true)]
    [InlineData("Host", "db.example.com", true)]
    [InlineData("Host", "hooks.example.com", false)]
    [InlineData("x-pico-endpoint", "db", true)]
    [InlineData("x-pico-endpoint", "hooks", false)]
    public async Task Forward_ReachesOnlyTheEndpointThatItsGatewayNames(string header, string value, bool reaches)
    {
        await using var server = await TestServer.StartAsync();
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
        using var problems = await server.AdminAsync("/status?scope=cluster");
        Assert.Equal(!reaches, (await problems.Content.ReadAsStringAsync(PortClients.Stop)).Contains("access_refused", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("pico-proxy.pico", false)]
    [InlineData("pico-proxy.pico.svc:8000", false)]
    [InlineData("pico-proxy.pico.svc.cluster.local.:8000", false)]
    [InlineData("pico-proxy.example.com", true)]
    public void ChartsOwnService_NamesNoEndpoint(string host, bool namesOne)
    {
        var resolver = new EndpointResolver("", ChartServices.Of(["10.0.0.1", "pico-gossip.pico.svc.cluster.local:8002"]).Hosts);
        EndpointName name = default;

        Assert.Equal(namesOne, resolver.TryTakeNamingHost(host.AsSpan(), ref name));
    }

    private static string Get(string host, string endpoint = "orders") => $"GET / HTTP/1.1\r\nHost: {host}\r\nx-pico-endpoint: {endpoint}\r\n";
}

using System.Net;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Proxy.WaysIn;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Proxy;

/// <summary>One table of what the intake refuses. Each row runs on every way in, with and without <c>proxy.auth</c>. A new refusal is a new row.</summary>
public sealed class EveryWayInTests
{
    private const string Get = "GET / HTTP/1.1\r\nHost: orders.test\r\n";
    private const string Post = "POST / HTTP/1.1\r\nHost: orders.test\r\n";
    private const string Url = "GET http://orders.test/ HTTP/1.1\r\nHost: orders.test\r\n";
    private const string Loop = "CDN-Loop: pico;endpoint=orders, pico;endpoint=orders\r\n";
    private const string Bad = "400 bad_request";
    private const string Unsayable = "";

    private static readonly DateTimeOffset Now = PacedClock.Shared.GetUtcNow();
    private static readonly string Jwt = TokenMint.Create("ES256", Now);

    private static readonly Row[] Table =
    [
        new("good", Get, "200"),

        // The head. Where Kestrel refuses it before Pico has seen it, the answer has no code of Pico's.
        new("too large", $"{Get}X-A: {new string('a', 9000)}\r\n", "431 head_too_large") { HandedOver = "431", Http2 = "reset" },
        new("too many fields", Get + string.Concat(Enumerable.Repeat("A: b\r\n", 600)), "431 head_too_large") { HandedOver = "431", Http2 = "431" },
        new("space before a colon", $"{Get}X-A : b\r\n", Bad) { HandedOver = "400", Http2 = Bad },
        new("no host", "GET / HTTP/1.1\r\n", Bad) { HandedOver = "400", Http2 = Unsayable },
        new("two hosts", $"{Get}Host: other.test\r\n", Bad) { HandedOver = "400", Http2 = Unsayable },
        new("fragment", "GET /#f HTTP/1.1\r\nHost: orders.test\r\n", Bad) { HandedOver = "400", Http2 = "reset" },
        new("user in the URL", "GET http://user@orders.test/ HTTP/1.1\r\nHost: orders.test\r\n", Bad) { Http2 = "reset" },
        new("CONNECT", "CONNECT orders.test:80 HTTP/1.1\r\nHost: orders.test:80\r\n", Bad) { Http2 = Unsayable, FreshWithAuth = "407 unauthorized" },

        // Framing that a service could read in another way.
        new("lookalike of a length", $"{Get}Content_Length: 5\r\n", Bad),
        new("length and chunks", $"{Post}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n", Bad) { Http2 = "reset" },
        new("another coding", $"{Post}Transfer-Encoding: gzip, chunked\r\n", Bad) { Http2 = "reset" },
        new("two codings", $"{Post}Transfer-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n", Bad) { Http2 = "reset" },
        new("chunks in HTTP/1.0", "POST / HTTP/1.0\r\nHost: orders.test\r\nTransfer-Encoding: chunked\r\n", Bad) { Http2 = Unsayable },

        // Routing. An endpoint's own port leads to that endpoint, whatever the request names.
        new("no endpoint", "GET / HTTP/1.1\r\nHost: localhost\r\n", "400 missing_endpoint") { OwnPort = "200" },
        new("wrong endpoint", $"{Get}x-pico-endpoint: -\r\n", "400 invalid_endpoint") { OwnPort = "200" },
        new("two endpoints", $"{Get}x-pico-endpoint: a\r\nx-pico-endpoint: b\r\n", "400 invalid_endpoint") { OwnPort = "200" },
        new("nobody", "GET http://nobody.test/ HTTP/1.1\r\nHost: orders.test\r\n", "502 no_available_upstreams") { Endpoint = "nobody" },
        new("nobody, large", "POST / HTTP/1.1\r\nHost: nobody.test\r\nContent-Length: 101\r\n", "502 no_available_upstreams") { Endpoint = "nobody" },
        new("TCP, large", "POST / HTTP/1.1\r\nHost: db.test\r\nContent-Length: 101\r\n", "421 protocol_mismatch") { Endpoint = "db" },
        new("large body", $"{Post}Content-Length: 101\r\n", "413 body_too_large"),
        new("loop", Get + Loop + Loop, "508 loop_detected"),

        // Access.
        new("other network", "GET / HTTP/1.1\r\nHost: fenced.test\r\n", "403 address_not_permitted") { Endpoint = "fenced" },
        new("rule for tokens", "GET / HTTP/1.1\r\nHost: guarded.test\r\n", "401 unauthorized") { Endpoint = "guarded", WithAuth = "200" },
        new("no token", Get, "200") { Token = "", WithAuth = "401 unauthorized" },
        new("no JWT", Get, "200") { Token = "Authorization: Bearer word\r\n", WithAuth = "401 unauthorized" },
        new("two tokens", Get, "200") { Token = AnyToken + AnyToken, WithAuth = "401 unauthorized" },
        new("expired", Get, "200") { Token = Bearer(TokenMint.Create("ES256", Now.AddDays(-1))), WithAuth = "401 token_expired" },
        new("other token", Get, "200")
        {
            Token = Bearer(TokenMint.Create("ES256", Now, new { endpoints = new[] { "other" } })),
            WithAuth = "403 endpoint_not_permitted",
        },

        // A login for the client proxy must not reach an endpoint that happens to have the name of the URL's host. Only the proxy port has a client proxy.
        new("door's bearer", $"GET http://orders.test/ HTTP/1.1\r\nHost: orders.test\r\nProxy-Authorization: Bearer {Jwt}\r\n", "200")
        {
            WithAuth = "407 unauthorized",
            OwnPort = "200",
        },
        new("door's password", $"GET http://orders.test/ HTTP/1.1\r\nHost: orders.test\r\n{ClientProxyCaller.Basic("acme-net", Jwt)}", "200")
        {
            WithAuth = "407 unauthorized",
            OwnPort = "200",
        },
        new("URL without a login", "GET http://orders.test/ HTTP/1.1\r\nHost: orders.test\r\n", "200")
        {
            Token = "",
            WithAuth = "407 unauthorized",
            Http2WithAuth = "401 unauthorized",
            OwnPortWithAuth = "401 unauthorized",
        },
        new("URL with the service's login", Url, "200")
        {
            Token = ClientProxyCaller.Basic("ann", "x").Replace("Proxy-", "", StringComparison.Ordinal),
            WithAuth = "407 unauthorized",
            Http2WithAuth = "401 unauthorized",
            OwnPortWithAuth = "401 unauthorized",
        },
        new("URL with a token", Url, "200"),
        new("URL with an expired token", Url, "200") { Token = Bearer(TokenMint.Create("ES256", Now.AddDays(-1))), WithAuth = "401 token_expired" },
        new("URL with an early token", Url, "200") { Token = Bearer(TokenMint.Create("ES256", Now.AddDays(1))), WithAuth = "401 unauthorized" },
        new("URL with a header of Pico's", Url, "200") { Token = "X-Pico-Authorization: Bearer word\r\n", WithAuth = "401 unauthorized" },
        new("other proxy's password", $"GET http://orders.test/ HTTP/1.1\r\nHost: orders.test\r\n{ClientProxyCaller.Basic("ann", "x")}", "200"),
    ];

    public static MatrixTheoryData<string, bool> Ways => new(All, [false, true]);

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Ways))]
    public async Task Request_OfEachRow_HasItsOutcome_AndReachesTheServiceOnlyIfItIsAdmitted(string way, bool hasAuth)
    {
        await using var ways = await StartAsync(hasAuth);
        var (expected, found) = (new List<string>(), new List<string>());

        foreach (var row in Table.Where(row => row.OutcomeOf(way, hasAuth) != Unsayable))
        {
            var outcome = await ways.AskAsync(way, row.Endpoint, row.Head + row.Token);
            found.Add($"{row.Name}: {outcome}, {ways.Seen.Count} at the service");
            expected.Add($"{row.Name}: {row.OutcomeOf(way, hasAuth)}, {(row.OutcomeOf(way, hasAuth) == "200" ? 1 : 0)} at the service");
            ways.Seen.Clear();
        }

        Assert.True(expected.SequenceEqual(found), $"Expected:\n{string.Join('\n', expected.Except(found))}\nFound:\n{string.Join('\n', found.Except(expected))}");
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Http1Ways), MemberType = typeof(WaysIn))]
    public async Task Framing_ThatLeavesADoubt_EndsTheConnection(string way)
    {
        await using var ways = await StartAsync(hasAuth: false);
        await using var client = await ways.ConnectAsync(way);

        await client.SendAsync($"{Post}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");

        Assert.Equal(Bad, await ReadOutcomeAsync(client));
        Assert.Contains("Connection: close\r\n", await client.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task ResponseHead_WithThousandsOfFields_PassesUpToItsSize_AndThenTheErrorNamesThatLimit(string version)
    {
        await using var ways = await StartAsync(hasAuth: false);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, MaxResponseHeadersLength = 1024 })
        {
            DefaultRequestVersion = new(version),
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            DefaultRequestHeaders = { Host = "orders.test" },
        };
        string[] progress = [.. Enumerable.Range(0, 3000).Select(n => $"{n}")];
        var fields = string.Concat(progress.Select(value => $"X-Progress: {value}\r\n"));

        ways.Response = $"HTTP/1.1 200 OK\r\nConnection: x-hop\r\n{fields}X-Hop: 1\r\nContent-Length: 0\r\n\r\n";
        using var whole = await http.GetAsync($"http://{ways.Proxy}/", Stop);
        ways.Response = $"HTTP/1.1 200 OK\r\n{fields}{fields}Content-Length: 0\r\n\r\n";
        using var large = await http.GetAsync($"http://{ways.Proxy}/", Stop);

        Assert.Equal(progress, whole.Headers.NonValidated["X-Progress"]);
        Assert.False(whole.Headers.Contains("X-Hop"));
        Assert.Equal(HttpStatusCode.BadGateway, large.StatusCode);
        Assert.Contains("proxy.max-response-head-size", await large.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("nobody.test", "x-piko-endpoint: orders", "no_available_upstreams", "x-piko-endpoint")]
    [InlineData("localhost", "X-Piko-Endpoint: orders", "missing_endpoint", "x-piko-endpoint")]
    [InlineData("nobody.test", "x-piko-endpoint: orders\nx-pico-endpoint: nobody", "no_available_upstreams", "\"detail\":\"No agent")]
    [InlineData("nobody.test", "x-other: orders", "no_available_upstreams", "\"detail\":\"No agent")]
    [InlineData("orders.test", "CDN-Loop: pico;endpoint=orders, pico;endpoint=orders, pico;endpoint=orders, pico;endpoint=orders", "loop", "not to Pico")]
    public async Task Refusal_OnBothPaths_NamesTheHeaderThatMayHaveCausedIt(string host, string fields, string code, string detail)
    {
        await using var ways = await StartAsync(hasAuth: false);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Host = host;
        foreach (var field in fields.Split('\n').Select(line => line.Split(": ")))
            http.DefaultRequestHeaders.Add(field[0], field[1]);

        foreach (var version in (Version[])[HttpVersion.Version11, HttpVersion.Version20])
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{ways.Proxy}/") { Version = version };
            request.VersionPolicy = HttpVersionPolicy.RequestVersionExact;
            using var response = await http.SendAsync(request, Stop);

            Assert.StartsWith(code, response.Headers.GetValues("x-pico-error").Single(), StringComparison.Ordinal);
            Assert.Contains(detail, await response.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
        }
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Trace_ThatEndsAtTheServer_EchoesNoCredential(string way)
    {
        await using var ways = await StartAsync(hasAuth: true);
        using var client = ways.CreateClient(way);
        using var request = new HttpRequestMessage(HttpMethod.Trace, "/") { Version = client.DefaultRequestVersion };
        request.VersionPolicy = client.DefaultVersionPolicy;
        request.Headers.MaxForwards = 0;
        request.Headers.Add("X-Echoed", "yes");
        request.Headers.Add("x-pico-authorization", $"Bearer {Jwt}");
        request.Headers.Add("Authorization", $"Bearer {Jwt}");

        using var response = await client.SendAsync(request, Stop);

        var echo = await response.Content.ReadAsStringAsync(Stop);
        Assert.Contains("X-Echoed: yes", echo, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain(Jwt, echo, StringComparison.Ordinal);
    }

    private static string Bearer(string token) => $"Authorization: Bearer {token}\r\n";

    /// <summary>A request without its token and its empty line. The properties say where its outcome differs.</summary>
    private sealed record Row(string Name, string Head, string Outcome)
    {
        public string Endpoint { get; init; } = "orders";

        public string Token { get; init; } = AnyToken;

        public string? WithAuth { get; init; }

        public string? FreshWithAuth { get; init; }

        public string? Http2WithAuth { get; init; }

        public string? OwnPortWithAuth { get; init; }

        public string? HandedOver { get; init; }

        public string? Http2 { get; init; }

        public string? OwnPort { get; init; }

        public string OutcomeOf(string way, bool hasAuth) => way switch
        {
            WaysIn.HandedOver => HandedOver,
            WaysIn.Http2 => (hasAuth ? Http2WithAuth : null) ?? Http2,
            WaysIn.OwnPort => (hasAuth ? OwnPortWithAuth : null) ?? OwnPort,
            _ => hasAuth ? FreshWithAuth : null,
        } ?? (hasAuth ? WithAuth : null) ?? Outcome;
    }
}

using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Policies;

public sealed class HostAndOriginTests
{
    private const string Https = "X-Forwarded-Proto: https";

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task HostLocal_AtAnotherNode_GivesTheServiceItsOwnAddress(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2);
        var port = await site.AddServiceAsync();
        await site.AddAgentAsync("web?host=local", port);
        var own = $"127.0.0.1:{port}";

        var answer = await site.AskAsync("GET web", "Origin: http://web.example.com", "Referer: http://WEB.example.com/a%2Fb?c", $"say-location: http://{own}/next/../a%2Fb");

        Assert.Equal(own, answer["got-host"]);
        Assert.Equal("web.example.com", answer["got-x-forwarded-host"]);
        Assert.Equal($"http://{own}", answer["got-origin"]);
        Assert.Equal($"http://{own}/a%2Fb?c", answer["got-referer"]);
        Assert.Equal("http://web.example.com/next/../a%2Fb", answer["location"]);
        Assert.Equal($"http://{own}/b", (await site.AskAsync("MOVE web/a", "Destination: http://web.example.com/b"))["got-destination"]);
        Assert.Equal("http://web.example.com", (await site.AskAsync("POST web", "Origin: http://web.example.com", "Next-Action: 1"))["got-origin"]);
        Assert.Null((await site.AskAsync("GET web"))["got-origin"]);
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task VirtualHost_InAResponse_IsCorrectedWhereverABrowserActsOnIt(string way)
    {
        await using var site = await Site.StartAsync(way, configure: o => o.Proxy.TrustedProxies = ["127.0.0.1"]);
        var port = await site.AddServiceAsync();
        await site.AddAgentAsync("web?host=wiki.corp.example.com:81", port);
        await site.AddAgentAsync("usual", port);
        (string Field, string Sent, string? Corrected)[] cases =
        [
            ("set-cookie", "id=1; Domain=wiki.corp.example.com; Path=/", "id=1; Path=/"),
            ("set-cookie", "id=1;HttpOnly;domain = .CORP.example.com", "id=1;HttpOnly"),
            ("set-cookie", "id=1; Domain=example.com", null),
            ("set-cookie", "id=1; Domain=ki.corp.example.com; Domain=; Domain", null),
            ("set-cookie", "Domain=wiki.corp.example.com; Path=/", null),
            ("refresh", "0; url=http://wiki.corp.example.com:81/a;b", "0; url=https://web.example.com/a;b"),
            ("refresh", "1.5,URL = 'http://wiki.corp.example.com:81'", "1.5,URL = 'https://web.example.com'"),
            ("refresh", "3;http://wiki.corp.example.com:81/", "3;https://web.example.com/"),
            ("refresh", "0; url=/login?next=http://wiki.corp.example.com:81/", null),
            ("refresh", "0; url='", null),
            ("refresh", "30", null),
            ("content-location", "http://wiki.corp.example.com:81/a.en", "https://web.example.com/a.en"),
            ("content-location", "http://usual.example.com/", null),
            ("location", "//wiki.corp.example.com:81/a", "//web.example.com/a"),
            ("location", "//other.test/a", null),
        ];

        foreach (var (field, sent, corrected) in cases)
        {
            Assert.Equal(corrected ?? sent, (await site.AskAsync("GET web", Https, $"say-{field}: {sent}"))[field]);
            Assert.Equal(sent, (await site.AskAsync("GET usual", Https, $"say-{field}: {sent}"))[field]);
        }
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task PublicName_ThatAnUntrustedGatewayHasReplaced_StaysInTheResponse(string way)
    {
        await using var site = await Site.StartAsync(way);
        await site.AddAgentAsync("web?host=app.shop.test", await site.AddServiceAsync());
        (string Field, string Sent, string Corrected)[] fields =
        [
            ("set-cookie", "id=1; Domain=shop.test", "id=1"),
            ("refresh", "0; url=http://app.shop.test/a", "0; url=http://web.example.com/a"),
            ("content-location", "http://app.shop.test/a", "http://web.example.com/a"),
            ("location", "//app.shop.test/a", "//web.example.com/a"),
        ];
        (string Header, bool NamesHost)[] gateways =
        [
            ("X-Forwarded-Host: app.shop.test", true),
            ("X-Forwarded-For: 192.0.2.7", false),
            ("X-Forwarded-Host: APP.shop.test:443, inner.test", true),
            ("X-Forwarded-Host: other.shop.test", false),
            ("Forwarded: for=192.0.2.7;host=\"app.shop.test\"", true),
            ($"Forwarded: host={new string('a', 300)}", false),
        ];

        foreach (var (header, namesHost) in gateways)
        {
            foreach (var (field, sent, corrected) in fields)
                Assert.Equal(namesHost ? sent : corrected, (await site.AskAsync("GET web", header, $"say-{field}: {sent}"))[field]);

            var redirect = await site.AskAsync("GET web", header, "say-location: http://app.shop.test/a");
            Assert.Equal("http://web.example.com/a", redirect["location"]);
            Assert.Equal("web.example.com", redirect["got-x-forwarded-host"]);
        }
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Origin_OfAForeignPage_StaysForeign(string way)
    {
        await using var site = await Site.StartAsync(way, configure: o => o.Proxy.TrustedProxies = ["127.0.0.1"]);
        await site.AddAgentAsync("web?origin=http://localhost:3000", await site.AddServiceAsync());

        foreach (var origin in new[] { "https://other.example.com", "https://web.example.com.other.test", "https://web.example.com:8443", "http://web.example.com", "null" })
            Assert.Equal(origin, (await site.AskAsync("POST web", Https, $"Origin: {origin}"))["got-origin"]);
        var own = await site.AskAsync("POST web", Https, "X-Forwarded-Host: shop.test", "Origin: https://shop.test");
        Assert.Equal(("http://localhost:3000", "web.example.com"), (own["got-origin"], own["got-host"]));
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task HttpsInFront_WithoutASetting_EachSideSeesItsOwnScheme(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2, o => o.Proxy.TrustedProxies = ["127.0.0.1"]);
        await site.AddAgentAsync("web", await site.AddServiceAsync());

        var moved = await site.AskAsync("COPY web/a", Https, "Destination: https://web.example.com/b", "say-location: http://web.example.com:443/b");

        Assert.Equal(("http://web.example.com/b", "https://web.example.com/b"), (moved["got-destination"], moved["location"]));
        foreach (var other in new[] { "http://other.example.com/", "http://web.example.com:8080/", "/relative", "http://web.example.com@other.test/" })
            Assert.Equal(other, (await site.AskAsync("GET web", Https, $"say-location: {other}"))["location"]);
        Assert.Equal("https://web.example.com/", (await site.AskAsync("GET web", "say-location: https://web.example.com/"))["location"]);
        Assert.Equal("http://web.example.com/", (await site.AskAsync("GET web", "say-location: http://web.example.com/"))["location"]);
    }

    [Theory]
    [InlineData(Site.Lean)]
    [InlineData("HTTP/2 to HTTP/1.1")]
    public async Task Service_ThatClosesWithoutAnAnswer_IsToldFromOneThatIsDown(string way)
    {
        await using var site = await Site.StartAsync(way, configure: o => o.Proxy.TrustedProxies = ["127.0.0.1"]);
        string? head = null;
        await using var agent = await TestAgent.ConnectAsync(site.Cluster[0], serve: async stream =>
        {
            head = await TestService.ReadHeadAsync(stream);
            stream.CompleteOutput();
        });
        Assert.Null(await agent.RegisterAsync("web", EndpointProtocol.Http));

        var answer = await site.AskAsync("MOVE web/a", Https, "Destination: https://web.example.com/b");

        Assert.Equal("502 upstream_unreachable", answer.Outcome);
        Assert.Contains("closed the connection without responding", answer.Body, StringComparison.Ordinal);
        // This agent does not say whether its service speaks TLS.
        Assert.Contains(": https://web.example.com/b", head, StringComparison.Ordinal);
    }
}

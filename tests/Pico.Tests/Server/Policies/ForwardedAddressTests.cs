using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Policies;

/// <summary>With <c>forwarded=address</c>, a service learns who its client is, but not the URL that the client has used.</summary>
public sealed class ForwardedAddressTests
{
    private static readonly string[] OfAGateway =
    [
        "X-Forwarded-For: 192.0.2.7", "X-Forwarded-Host: shop.test", "X-Forwarded-Proto: https", "X-Forwarded-Port: 443", "X-Forwarded-Scheme: https",
        "X-Forwarded-Ssl: on", "X-Forwarded-User: ann", "Forwarded: for=192.0.2.7;host=shop.test;proto=https",
    ];

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Stranger_AtAnotherNode_IsNamedByItsOwnAddressAlone(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2);
        var port = await site.AddServiceAsync();
        await site.AddAgentAsync("web?forwarded=address", port);
        await site.AddAgentAsync("usual", port);

        // These requests share a connection and a Host, and must not share their headers.
        for (var round = 0; round < 2; round++)
        {
            Assert.Equal(["x-forwarded-for: 127.0.0.1"], ForwardedIn(await site.AskAsync("GET pico", [.. OfAGateway, "x-pico-endpoint: web"])));
            Assert.Equal(
                [
                    "forwarded: for=127.0.0.1;host=pico.example.com;proto=http", "x-forwarded-for: 127.0.0.1", "x-forwarded-host: pico.example.com",
                    "x-forwarded-proto: http",
                ],
                ForwardedIn(await site.AskAsync("GET pico", "x-pico-endpoint: usual")));
        }
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task TrustedGateway_NamesTheClient_AndItsUrlStaysWithPico(string way)
    {
        await using var site = await Site.StartAsync(way, configure: o => o.Proxy.TrustedProxies = ["127.0.0.1"]);
        var port = await site.AddServiceAsync();
        await site.AddAgentAsync("web?host=local&forwarded=address", port);
        var own = $"http://127.0.0.1:{port}";

        var answer = await site.AskAsync("POST web", [.. OfAGateway, "Origin: https://shop.test", "Next-Action: 1", $"say-location: {own}/next"]);
        var ofRfc7239 = await site.AskAsync("GET web", "Forwarded: for=_hidden, for=\"[2001:db8::7]:4711\";proto=https");

        Assert.Equal(["x-forwarded-for: 192.0.2.7, 127.0.0.1", "x-forwarded-user: ann"], ForwardedIn(answer));
        Assert.Equal((own, "https://shop.test/next"), (answer["got-origin"], answer["location"]));
        Assert.Equal(["x-forwarded-for: unknown, 2001:db8::7, 127.0.0.1"], ForwardedIn(ofRfc7239));
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Service_ThatLeadsBackToPico_IsStillFoundToBeALoop(string way)
    {
        await using var site = await Site.StartAsync(way);
        await site.AddAgentAsync("web?forwarded=address&max-streams=20", site.Cluster[0].Server.ProxyAddress.Port);

        Assert.Equal("508 loop_detected", (await site.AskAsync("GET web")).Outcome);
    }

    private static string[] ForwardedIn(Site.Answer answer) =>
    [
        .. answer.Fields.Where(field => field.Key.Contains("forwarded", StringComparison.OrdinalIgnoreCase))
            .Select(field => $"{field.Key["got-".Length..].ToLowerInvariant()}: {field.Value}").Order(StringComparer.Ordinal),
    ];
}

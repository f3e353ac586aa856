using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Policies;

public sealed class SessionTests
{
    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Cookie_AtEveryNode_LeadsToItsAgentUntilThatIsGone(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 3);
        var first = await site.AddAgentAsync("web?session=cookie", await site.AddServiceAsync("a"));
        await site.AddAgentAsync("web?session=cookie", await site.AddServiceAsync("b"), upstreams: 2);
        await site.AddAgentAsync("web?session=cookie", await site.AddServiceAsync("c"), upstreams: 3, node: 1);
        var cookies = new Dictionary<string, string>();
        await Eventually.TrueAsync(async () =>
        {
            var answer = await site.AskAsync("GET web");
            Assert.Matches("^pico-web=[0-9a-f]{16}; Path=/; HttpOnly; SameSite=Lax$", answer["set-cookie"]);
            cookies[answer.Body] = CookieOf(answer);
            return cookies.Count == 3;
        });

        await AssertKeptAsync("a", "b", "c");
        Assert.Equal([0, 1, 1], (await site.Cluster[2].StatusAsync()).Nodes.Select(n => n.Endpoints).Order());
        await first.StopAsync();
        var anew = await site.AskAsync("GET web", $"Cookie: {cookies["a"]}");
        Assert.Equal(cookies[anew.Body], CookieOf(anew));
        await AssertKeptAsync("b", "c");

        async Task AssertKeptAsync(params string[] services)
        {
            for (var i = 0; i < 12; i++)
            {
                foreach (var service in services)
                {
                    var answer = await site.AskAsync(i % 3, "GET web", $"Cookie: x=1; {cookies[service]}; pico-web2=2");
                    Assert.Equal((service, "x=1; pico-web2=2", null), (answer.Body, answer["got-cookie"], answer["set-cookie"]));
                }
            }
        }
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Cookie_ForgedOrOfAnotherEndpoint_LeadsToANewChoice(string way)
    {
        await using var site = await Site.StartAsync(way, configure: o => o.Proxy.TrustedProxies = ["127.0.0.1"]);
        await site.AddAgentAsync("web?session=cookie", await site.AddServiceAsync("web"));
        await site.AddAgentAsync("api?session=cookie", await site.AddServiceAsync("api"));
        var (web, api) = (CookieOf(await site.AskAsync("GET web")), CookieOf(await site.AskAsync("GET api")));

        foreach (var value in new[] { "", "0000000000000000", "ffffffffffffffff", "\"x\"", "-1", new string('a', 4000), api.Split('=')[1] })
        {
            var answer = await site.AskAsync("GET web", $"Cookie: pico-web={value}");
            Assert.Equal(("web", web, null), (answer.Body, CookieOf(answer), answer["got-cookie"]));
        }

        foreach (var endpoint in new[] { "web", "api" })
        {
            var answer = await site.AskAsync("GET pico", $"x-pico-endpoint: {endpoint}", $"Cookie: pico-web=ffffffffffffffff; {api}; {web}");
            Assert.Equal((endpoint, null), (answer.Body, answer["set-cookie"]));
        }

        Assert.Equal($"own=1, {web}; Path=/; HttpOnly; SameSite=Lax; Secure", (await site.AskAsync("GET web", "X-Forwarded-Proto: https", "say-set-cookie: own=1"))["set-cookie"]);
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Header_OfTheServiceOrTheClient_HoldsAtOnceAtEveryNode(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2);
        await site.AddAgentAsync("web?session=header:Mcp-Session-Id", await site.AddServiceAsync("a"));
        await site.AddAgentAsync("web?session=header:Mcp-Session-Id", await site.AddServiceAsync("b"), upstreams: 2, node: 1);
        var hashed = new HashSet<string>();

        for (var i = 0; i < 40; i++)
        {
            var begun = await site.AskAsync(i % 2, "POST web", $"say-mcp-session-id: s~{i}");
            var next = await site.AskAsync(1 - (i % 2), "POST web", $"mcp-session-id: {begun["mcp-session-id"]}", $"say-mcp-session-id: s~{i}");
            Assert.Equal((begun.Body, $"s~{i}", begun["mcp-session-id"]), (next.Body, next["got-mcp-session-id"], next["mcp-session-id"]));

            var own = await site.AskAsync(0, "POST web", $"mcp-session-id: c{i}", $"say-mcp-session-id: c{i}");
            Assert.Equal($"c{i}", own["mcp-session-id"]);
            Assert.Equal(own.Body, (await site.AskAsync(1, "POST web", $"mcp-session-id: c{i}")).Body);
            hashed.Add(own.Body);
        }

        Assert.Equal(2, hashed.Count);
    }

    private static string CookieOf(Site.Answer answer) => answer["set-cookie"]!.Split(';')[0];
}

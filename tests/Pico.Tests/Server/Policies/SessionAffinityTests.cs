using System.Text;
using Microsoft.AspNetCore.Http;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Policies;

/// <summary>What keeps a client at its agent where another agent would be quicker.</summary>
public sealed class SessionAffinityTests
{
    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Session_WhoseAgentIsAtItsLimit_Gets503AndKeepsItsCookie(string way)
    {
        var claims = new TestClaims();
        claims.Declare("web", "session=cookie");
        await using var site = await Site.StartAsync(way, configure: o => (o.Upstream.Auth.PublicKey, o.Upstream.Auth.ClaimSource) = (TokenMint.Es256Key, claims));
        var (held, goOn) = (new TaskCompletionSource(), new TaskCompletionSource());
        await using var a = await AddAgentAsync("a");
        await using var b = await AddAgentAsync("b");
        var first = await site.AskAsync("GET web");
        var cookie = $"Cookie: {first["set-cookie"]!.Split(';')[0]}";
        await site.Cluster[0].StatusAsync(s => s.Endpoints[0].Upstreams.All(u => u.Outstanding == 0) && s.Nodes[0].RequestsInFlight == 0);
        var holding = site.AskAsync("GET web/hold", cookie);
        await held.Task.WaitAsync(Stop);

        var refused = await site.AskAsync("GET web", cookie);
        var ofAnother = await site.AskAsync("GET web");
        goOn.SetResult();

        Assert.Equal(("503 overloaded", null), (refused.Outcome, refused["set-cookie"]));
        Assert.Equal(first.Body == "a" ? "b" : "a", ofAnother.Body);
        Assert.Equal(first.Body, (await holding).Body);

        async Task<TestAgent> AddAgentAsync(string name)
        {
            string[] endpoints = ["web"];
            var token = TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow(), new { endpoints, maxStreams = 1 });
            var service = ProxyTestServer.To(await site.AddServiceAsync(name, HoldAsync));
            var agent = await TestAgent.ConnectAsync(site.Cluster[0], new() { Id = name, Name = name }, serve: service, token: token);
            Assert.Null(await agent.RegisterAsync("web", way.EndsWith('2') ? EndpointProtocol.H2C : EndpointProtocol.Http));
            return agent;
        }

        Task HoldAsync(HttpContext context) => context.Request.Path == "/hold" && held.TrySetResult() ? goOn.Task : Task.CompletedTask;
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Address_OfAnHttpClient_LeadsToOneAgentAtEveryNode(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2, o => o.Proxy.TrustedProxies = ["127.0.0.1"]);
        await site.AddAgentAsync("web?session=address", await site.AddServiceAsync("a"));
        await site.AddAgentAsync("web?session=address", await site.AddServiceAsync("b"), upstreams: 2, node: 1);
        HashSet<string> used = [];

        for (var client = 1; client <= 30; client++)
        {
            var answers = await Task.WhenAll(Enumerable.Range(0, 4).Select(i => site.AskAsync(i % 2, "GET web", $"X-Forwarded-For: 192.0.2.{client}")));
            used.Add(Assert.Single(answers.Select(answer => answer.Body).Distinct()));
            Assert.All(answers, answer => Assert.Null(answer["set-cookie"]));
        }

        Assert.Equal(["a", "b"], used.Order());
    }

    [Fact(Timeout = 120_000)]
    public async Task Address_OfATcpClient_LeadsToOneAgentUntilThatIsGone()
    {
        var claims = new TestClaims();
        claims.Declare("db", "session=address");
        await using var site = await Site.StartAsync(nodes: 2, configure: o => (o.Proxy.Ports, o.Upstream.Auth.ClaimSource) = ([Port("db")], claims));
        await using var a = await AddAgentAsync("a", node: 0);
        await using var b = await AddAgentAsync("b", node: 1);
        await site.Cluster.KnowAsync("db", 2);

        var chosen = Assert.Single((await Task.WhenAll(Enumerable.Range(0, 8).Select(i => AskAsync(i % 2)))).Distinct());
        await (chosen == 'a' ? a : b).DisposeAsync();

        Assert.Equal(chosen == 'a' ? 'b' : 'a', await AskAsync(0));

        async Task<TestAgent> AddAgentAsync(string name, int node)
        {
            var agent = await TestAgent.ConnectAsync(
                site.Cluster[node], new() { Id = name, Name = name },
                serve: async stream => await stream.WriteAsync(Encoding.ASCII.GetBytes(name)));
            Assert.Null(await agent.RegisterAsync("db"));
            return agent;
        }

        async Task<char> AskAsync(int node)
        {
            await using var client = await ConnectAsync((await site.Cluster[node].PortAsync("db")).Port);
            var name = new byte[1];
            await client.ReadExactlyAsync(name, Stop);
            return (char)name[0];
        }
    }
}

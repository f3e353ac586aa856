using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Policies;

/// <summary>Each path must collect the right facts. AdmissionTests has the rules.</summary>
public sealed class AdmissionPathTests
{
    private static readonly StreamOpen Database = new() { EndpointId = "db", Protocol = EndpointProtocol.Tcp };

    [Fact(Timeout = 120_000)]
    public async Task ForwardClients_BehindATrustedProxy_EachHaveTheirOwnLimit()
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.TrustedProxies, o.Proxy.Limits.RequestsPerClient) = (["127.0.0.1"], 1));
        await using var agent = await server.ServeTcpAsync("db");
        await using var first = await ForwardForAsync(server, "10.0.2.1");
        await using var second = await ForwardForAsync(server, "10.0.2.2");

        await using var ofFirst = await first.Tunnel.OpenAsync(Database, Stop);
        await using var ofSecond = await second.Tunnel.OpenAsync(Database, Stop);

        var refusal = await Assert.ThrowsAsync<StreamException>(async () => await first.Tunnel.OpenAsync(Database, Stop));
        Assert.Equal(StreamError.TooManyStreams, refusal.Error);
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Preflight_WhereTheOperatorAllowsNone_PassesOnlyTheEndpointsOwnRule(string way)
    {
        string[] preflight = ["Origin: https://other.test", "Access-Control-Request-Method: POST"];
        await using var site = await Site.StartAsync(
            way, configure: o => (o.Proxy.Auth.PublicKey, o.Proxy.OpenEndpoints, o.Proxy.AllowPreflights) = (TokenMint.PublicKeys, ["open-*"], false));
        var port = await site.AddServiceAsync();
        await site.AddAgentAsync("web?access=preflight", port);
        await site.AddAgentAsync("open-own?access=token+preflight", port);

        Assert.Equal("401 unauthorized", (await site.AskAsync("OPTIONS web", preflight)).Outcome);
        Assert.Equal("200", (await site.AskAsync("OPTIONS open-own", preflight)).Outcome);
        await site.AgentLog.WaitForAsync("proxy.allow-preflights", Site.Patience);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Rule_ThatChangesWhileKeysAreFetched_IsTheOneThatCounts(string version)
    {
        using var oldKey = RSA.Create(2048);
        var (asked, answer, fetches) = (new TaskCompletionSource(), new TaskCompletionSource(), 0);
        await using var issuer = await Fixtures.Proxy.TestService.StartAsync(HttpProtocols.Http1, async context =>
        {
            var isFirst = Interlocked.Increment(ref fetches) == 1;
            if (!isFirst && asked.TrySetResult())
                await answer.Task;
            var modulus = Base64Url.EncodeToString((isFirst ? oldKey : TokenMint.Rsa).ExportParameters(false).Modulus);
            await context.Response.WriteAsync($$"""{"keys":[{"kty":"RSA","kid":"{{(isFirst ? "old" : "new")}}","n":"{{modulus}}","e":"AQAB"}]}""");
        });
        var (claims, clock) = (new TestClaims(), new TestClock(PacedClock.Shared.GetUtcNow()));
        await using var server = await TestServer.StartAsync(
            o => (o.Proxy.Auth.JwksUrl, o.Proxy.Auth.RequireEndpoints, o.Upstream.Auth.ClaimSource) = ($"http://127.0.0.1:{issuer.Port}/", true, claims), time: clock);
        clock.Advance(TimeSpan.FromSeconds(11)); // from now on an unknown key makes the server fetch again
        await using var agent = await server.ServeHttpAsync("web");
        using var http = new HttpClient { DefaultRequestVersion = new(version), DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };
        http.DefaultRequestHeaders.Host = "web.example.com";
        var token = TokenMint.Create("RS256", clock.GetUtcNow(), new { endpoints = new[] { "web" } }, keyId: "new");
        http.DefaultRequestHeaders.Authorization = new("Bearer", token);

        var asking = http.GetAsync($"http://{server.Server.ProxyAddress}/", Stop);
        await asked.Task.WaitAsync(Stop);
        claims.Declare("web", "access=10.0.0.0/8");
        await Eventually.TrueAsync(async () =>
        {
            using var status = await server.AdminAsync("/status/endpoints/web");
            return (await status.Content.ReadAsStringAsync(Stop)).Contains("10.0.0.0/8", StringComparison.Ordinal);
        });
        answer.SetResult();

        using var response = await asking;
        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
    }

    [Fact]
    public async Task Access_WithHostBits_AdmitsTheNetworkAndWarnsTheAgent()
    {
        await using var site = await Site.StartAsync();

        await site.AddAgentAsync("web?access=127.9.9.9/8", await site.AddServiceAsync());

        await site.AgentLog.WaitForAsync("'web' allows all of 127.0.0.0/8", Site.Patience);
        Assert.Equal(200, (await site.AskAsync("GET web")).Status);
    }

    [Fact]
    public async Task TrustedProxies_InAnOddNotation_AreKeptWithAWarning()
    {
        using var log = new RecordingLogger();

        await using var server = await TestServer.StartAsync(o => o.Proxy.TrustedProxies = ["127/8", "10.0.0.0/8", "::ffff:10.0.0.9"], log);

        var warnings = log.Messages.Where(m => m.Level == LogLevel.Warning && m.Message.Contains("trusted-proxies", StringComparison.Ordinal));
        Assert.Collection(
            warnings,
            m => Assert.Contains("127/8 is interpreted as 0.0.0.0/8", m.Message, StringComparison.Ordinal),
            m => Assert.Contains("write it as IPv4, such as 10.0.0.9", m.Message, StringComparison.Ordinal));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(1, true)]
    public async Task Forward_ToAServiceThatIsDown_NamesItsAddressOnlyToAClientWithAToken(int node, bool hasToken)
    {
        using var closed = Reserve(out var port);
        await using var site = await Site.StartAsync(
            nodes: 2, configure: o => (o.Proxy.Auth.PublicKey, o.Proxy.OpenEndpoints, o.Proxy.RestartWait) = (TokenMint.PublicKeys, ["db"], TimeSpan.Zero));
        await site.AddAgentAsync("db", port, scheme: "tcp");
        var token = hasToken ? TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow()) : null;
        await using var client = await TestAgent.ConnectAsync(site.Cluster[node].Server.ProxyAddress, path: "/pico/v1/forward", token: token);

        var refusal = await Assert.ThrowsAsync<StreamException>(async () => await client.Tunnel.OpenAsync(Database, Stop));

        Assert.Equal(StreamError.ServiceUnreachable, refusal.Error);
        Assert.Equal(hasToken, refusal.Message.Contains($"127.0.0.1:{port}", StringComparison.Ordinal));
    }

    private static Task<TestAgent> ForwardForAsync(TestServer server, string client) => TestAgent.ConnectAsync(
        server.Server.ProxyAddress, path: "/pico/v1/forward", configure: socket => socket.SetRequestHeader("X-Forwarded-For", client));
}

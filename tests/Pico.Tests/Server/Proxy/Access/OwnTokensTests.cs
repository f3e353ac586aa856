using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.IdentityModel.Tokens;
using Pico.Server.Auth;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Requests;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Proxy.WaysIn;
using TestService = Pico.Tests.Fixtures.Server.TestService;

namespace Pico.Tests.Server.Proxy.Access;

/// <summary>An open endpoint gets its own <c>Authorization</c>, but no token of Pico's.</summary>
public sealed class OwnTokensTests
{
    private const string Get = "GET / HTTP/1.1\r\nHost: orders.test\r\n";

    private static DateTimeOffset Now => PacedClock.Shared.GetUtcNow();

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Authorization_ReachesAnOpenEndpoint_UnlessItHoldsPicosToken(string way)
    {
        await using var ways = await StartAsync(hasAuth: true, o =>
        {
            o.Proxy.OpenEndpoints = ["orders"];
            o.Proxy.Ports = [.. o.Proxy.Ports.Select(port => port with { Tokens = false, Open = true })];
        });
        using var otherKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var own = TokenMint.Create("ES256", Now, new { endpoints = new[] { "db" } });
        var foreign = TokenMint.Create("ES256", Now, key: new ECDsaSecurityKey(otherKey));
        (string Headers, bool Arrives)[] cases =
        [
            ($"Bearer {own}", false),
            ($"bearer  {own}", false),
            (Basic($"ann:{own}"), false),
            ($"Bearer {foreign}\r\nAuthorization: Bearer {own}", false),
            ($"Bearer {own}\r\nx-pico-authorization: Bearer {own}", true),
            ($"Bearer {TokenMint.Create("ES256", Now, validAfter: TimeSpan.FromMinutes(30))}", false),
            ($"Bearer {TokenMint.Create("ES256", Now, validAfter: TimeSpan.FromMinutes(30), audience: "shop")}", true),
            ($"Bearer {foreign}", true),
            ($"Bearer {TokenMint.Create("ES256", Now, audience: "shop")}", true),
            (Basic("ann:a.b.c"), true),
            ("Basic ?", true),
            ("Bearer opaque", true),
        ];

        // The second time, the verdict is cached.
        foreach (var (headers, arrives) in cases.Concat(cases))
        {
            Assert.Equal("200", await ways.AskAsync(way, "orders", $"{Get}Authorization: {headers}\r\n"));
            Assert.True(ways.Seen.TryDequeue(out var head));
            Assert.Equal((headers, arrives), (headers, head.Contains("\nAuthorization: ", StringComparison.OrdinalIgnoreCase)));
        }
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Authorization_AfterAProxyLogin_ArrivesUnlessItHoldsPicosToken(bool isPlainRequest)
    {
        await using var ways = await StartAsync(hasAuth: true, o => o.Proxy.OpenEndpoints = ["orders"]);
        var own = TokenMint.Create("ES256", Now, new { endpoints = new[] { "orders", "db" } });
        await using var client = await ways.ConnectAsync(Fresh);
        var start = $"GET http://orders.test/ HTTP/1.1\r\nHost: orders.test\r\n{ClientProxyCaller.Basic("orders", own)}";
        if (!isPlainRequest)
        {
            Assert.Equal(ClientProxyCaller.Open, await client.AskAsync(ClientProxyCaller.Connect, "orders", own, "orders.test:80"));
            start = Get;
        }

        foreach (var (token, arrives) in new[] { (own, false), (TokenMint.Create("HS256", Now), true) })
        {
            await client.SendAsync($"{start}Authorization: Bearer {token}\r\n\r\n");
            Assert.Equal("200", await ReadOutcomeAsync(client));
            Assert.True(ways.Seen.TryDequeue(out var head));
            Assert.Equal(arrives, head.Contains(token, StringComparison.Ordinal));
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task Verdicts_OnManyTokens_AreAllCached_AlsoBeforeATokenIsValid()
    {
        await using var server = await TestServer.StartAsync(o => o.Proxy.Auth.PublicKey = TokenMint.Es256Key);
        var tokens = new OwnTokens(server.Get<AuthGates>().Proxy);
        var early = TokenMint.Create("ES256", Now, validAfter: TimeSpan.FromMinutes(30));
        string[] values = [early, .. Enumerable.Range(0, 1000).Select(number => $"a.b.{number}")];

        foreach (var value in values)
            await tokens.VerifyAsync([Encoding.ASCII.GetBytes($"Bearer {value}")]);

        Assert.All(values, value =>
        {
            var head = new RequestHead(new());
            head.Parse(Encoding.ASCII.GetBytes($"{Get}Authorization: Bearer {value}\r\n\r\n"));
            Assert.Equal(value == early, tokens.Find(head));
        });
    }

    [Fact(Timeout = 120_000)]
    public async Task ForeignToken_CountsAsNoRefusal()
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Auth.PublicKey, o.Proxy.OpenEndpoints) = (TokenMint.Es256Key, ["orders"]));
        await using var agent = await TestAgent.ConnectAsync(server, serve: TestService.Answering("ok"));
        Assert.Null(await agent.RegisterAsync("orders", EndpointProtocol.Http));
        await using var client = new ClientProxyCaller(await PortClients.ConnectAsync(server.Server.ProxyAddress.Port));

        await client.SendAsync($"{Get}Authorization: Bearer {TokenMint.Create("HS256", Now)}\r\n\r\n");

        Assert.Equal("200", await ReadOutcomeAsync(client));
        Assert.All(Enum.GetValues<TokenFailure>(), failure => Assert.Equal(0, server.Get<AuthGates>().Proxy.Refused(failure)));
    }

    [Fact(Timeout = 120_000)]
    public async Task Provider_ThatHangs_DelaysNoForeignToken_AndItsNewKeyCountsOnceItIsRead()
    {
        var (time, fetches, answers) = (new TestClock(), 0, new TaskCompletionSource());
        var key = TokenMint.Rsa.ExportParameters(false);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        await using var provider = builder.Build();
        provider.Run(async context =>
        {
            var number = Interlocked.Increment(ref fetches);
            await (number == 1 ? Task.CompletedTask : answers.Task);
            var (n, e) = (Base64UrlEncoder.Encode(key.Modulus), Base64UrlEncoder.Encode(key.Exponent));
            await context.Response.WriteAsync($$"""{"keys":[{"kty":"RSA","kid":"key-{{number}}","n":"{{n}}","e":"{{e}}"}]}""");
        });
        await provider.StartAsync(PortClients.Stop);
        var options = new ProxyOptions { Auth = { JwksUrl = provider.Urls.First() }, OpenEndpoints = ["orders"] };
        await using var harness = await Http1Harness.StartAsync(
            head => $"HTTP/1.1 {(head.Contains("Bearer", StringComparison.Ordinal) ? 200 : 401)} X\r\nContent-Length: 0\r\n\r\n", options, time);
        time.Advance(TimeSpan.FromSeconds(15)); // so often an unknown key may have the keys read again
        var next = TokenMint.Create("RS256", time.GetUtcNow(), new { endpoints = new[] { "db" } }, keyId: "key-2");

        Assert.False(await ArrivesAsync(TokenMint.Create("RS256", time.GetUtcNow(), new { endpoints = new[] { "db" } }, keyId: "key-1")));
        Assert.True(await ArrivesAsync(TokenMint.Create("RS256", time.GetUtcNow(), keyId: "key-1"))); // a provider's token without endpoints
        Assert.True(await ArrivesAsync(next));
        Assert.Equal(1, fetches);

        answers.SetResult();
        await harness.ExchangeAsync($"GET / HTTP/1.1\r\nHost: db.test\r\nConnection: close\r\nAuthorization: Bearer {next}\r\n\r\n");
        Assert.False(await ArrivesAsync(next));

        async Task<bool> ArrivesAsync(string token) =>
            (await harness.ExchangeAsync($"{Get}Connection: close\r\nAuthorization: Bearer {token}\r\n\r\n")).Split(' ')[1] == "200";
    }

    private static string Basic(string pair) => $"Basic {Convert.ToBase64String(Encoding.ASCII.GetBytes(pair))}";
}

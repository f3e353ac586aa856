using System.Net.WebSockets;
using System.Security.Cryptography;
using Microsoft.IdentityModel.Tokens;
using Pico.Core;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Auth;

/// <summary>An operator can tell whose token expires, before and after it does.</summary>
public sealed class ExpiredTokenTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly object OfAcme = new { endpoints = new[] { "acme-web", "acme-db-*" } };

    private static DateTimeOffset Now => PacedClock.Shared.GetUtcNow();

    [Theory]
    [InlineData("acme-web", "it has the subject tests and permits acme-web, acme-db-*")]
    [InlineData("acme-db-1", "Replace the token if it has expired")]
    [InlineData("acme-wbe", "did you mean acme-web?")]
    [InlineData("printers", "and the server has no record of an earlier agent")]
    public async Task Check_AfterAnExpiredTokenWasRefused_QuotesThatForItsEndpointsOnly(string endpoint, string expected)
    {
        await using var server = await TestServer.StartAsync(o => o.Upstream.Auth.Secret = TokenMint.Secret);
        await RefuseAsync(server, TokenMint.Create("HS256", Now - (2 * Hour), OfAcme));

        var (exitCode, output, _) = await CommandLine.RunAsync(
            "status", "check", endpoint, "--proxy", $"{server.Server.ProxyAddress}", "--server", $"{server.Server.AdminAddress}");

        Assert.Equal(1, exitCode);
        Assert.Contains(expected, output, StringComparison.Ordinal);
        Assert.Equal(endpoint is "acme-web" or "acme-db-1", output.Contains("was refused at", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("unknown")]
    public async Task ExpiredToken_OfAStrangersKey_NamesNobody(string? keyId)
    {
        await using var server = await TestServer.StartAsync(o => o.Upstream.Auth.Secret = TokenMint.Secret);

        var stranger = new SymmetricSecurityKey(RandomNumberGenerator.GetBytes(32));
        await RefuseAsync(server, TokenMint.Create("HS256", Now - (2 * Hour), OfAcme, key: stranger, keyId: keyId));

        var events = await GetAsync(server, "/events");
        Assert.Contains("signature is invalid", events, StringComparison.Ordinal);
        Assert.DoesNotMatch("acme|tests", events);
    }

    [Fact]
    public async Task Tunnel_AdmittedWithinTheClockSkew_StaysUntilTheTokenIsRefused()
    {
        var clock = new TestClock(DateTimeOffset.FromUnixTimeSeconds(Now.ToUnixTimeSeconds()));
        await using var server = await TestServer.StartAsync(
            o => (o.Upstream.Auth.Secret, o.Upstream.Auth.ClockSkew) = (TokenMint.Secret, TimeSpan.FromSeconds(30)), time: clock);
        var (left, token) = (TimeSpan.FromSeconds(7), TokenMint.Create("HS256", clock.GetUtcNow() - Hour, lifetime: Hour - TimeSpan.FromSeconds(23)));
        await using var agent = await TestAgent.ConnectAsync(server, token: token);

        Assert.Equal(left, await clock.WhenTimerAsync(new(typeof(WallClock), "WaitUntilAsync")));
        Assert.Null(await agent.RegisterAsync("db"));
        Assert.False(agent.Handler.GoneAway.Task.IsCompleted);
        clock.Advance(left);

        var (reason, _) = await agent.Handler.GoneAway.Task.WaitAsync(TimeSpan.FromMinutes(1), PacedClock.Shared, TestContext.Current.CancellationToken);
        Assert.Equal(TunnelError.TokenExpired, reason);
        await RefuseAsync(server, token);
    }

    [Fact]
    public async Task Metrics_OfConnectedAgents_HaveEachSubjectsFirstExpiry()
    {
        var clock = new TestClock(DateTimeOffset.FromUnixTimeSeconds(Now.ToUnixTimeSeconds()));
        await using var server = await TestServer.StartAsync(o => o.Upstream.Auth.Secret = TokenMint.Secret, time: clock);
        await using var later = await TestAgent.ConnectAsync(
            server, token: TokenMint.Create("HS256", clock.GetUtcNow(), lifetime: 2 * Hour));
        await using var sooner = await TestAgent.ConnectAsync(
            server, token: TokenMint.Create("HS256", clock.GetUtcNow(), lifetime: Hour));
        Assert.Null(await later.RegisterAsync("db"));
        Assert.Null(await sooner.RegisterAsync("db"));

        var series = (await GetAsync(server, "/metrics")).Split('\n').Where(line => line.StartsWith("pico_token_remaining_seconds{", StringComparison.Ordinal));

        Assert.Matches("subject=\"tests\"} 3600( |$)", Assert.Single(series));
    }

    private static Task<WebSocketException> RefuseAsync(TestServer server, string token) =>
        Assert.ThrowsAsync<WebSocketException>(() => TestAgent.ConnectAsync(server, token: token));

    private static async Task<string> GetAsync(TestServer server, string path)
    {
        using var response = await server.AdminAsync(path);
        return await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
    }
}

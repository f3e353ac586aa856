using System.Net;
using Pico.Server.Proxy.Ports;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Hosting.Ports;

public sealed class HttpPortTests : IDisposable
{
    private readonly HttpClient _http = new();

    public void Dispose() => _http.Dispose();

    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Request_WhateverItNames_ReachesThePortsEndpoint(string version)
    {
        await using var server = await TestServer.StartAsync(o => o.Proxy.Ports = [Port("web")]);
        await using var web = await server.ServeHttpAsync("web");
        await using var other = await server.ServeHttpAsync("other");
        var port = await server.PortAsync("web");

        Assert.Equal("web", await GetAsync(port.Port, version));
        Assert.Equal("web", await GetAsync(port.Port, version, ("Host", "other.example.com")));
        Assert.Equal("web", await GetAsync(port.Port, version, ("x-pico-endpoint", "other")));
        Assert.Equal("web", await GetAsync(port.Port, version, ("x-pico-endpoint", "no ID")));
        Assert.Equal("web", await GetAsync(port.Port, version, path: "/pico/v1/forward"));
    }

    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Tokens_AreAskedForByThePortOrTheEndpoint(string version)
    {
        var claims = new TestClaims();
        claims.Declare("ruled", "access=token");
        await using var server = await TestServer.StartAsync(o =>
        {
            (o.Proxy.Auth.Secret, o.Proxy.OpenEndpoints, o.Upstream.Auth.ClaimSource) = (TokenMint.Secret, ["guarded"], claims);
            o.Proxy.Ports = [Port("guarded") with { Tokens = true }, Port("open") with { Open = true }, Port("ruled") with { Open = true }];
        });
        await using var a = await server.ServeHttpAsync("guarded");
        await using var b = await server.ServeHttpAsync("open");
        await using var c = await server.ServeHttpAsync("ruled");
        var guarded = (await server.PortAsync("guarded")).Port;

        Assert.Equal("unauthorized", await GetAsync(guarded, version));
        Assert.Equal("endpoint_not_permitted", await GetAsync(guarded, version, Bearer("open")));
        Assert.Equal("guarded", await GetAsync(guarded, version, Bearer("guarded")));
        Assert.Equal("open", await GetAsync((await server.PortAsync("open")).Port, version));
        Assert.Equal("unauthorized", await GetAsync((await server.PortAsync("ruled")).Port, version));
        Assert.Equal("unauthorized", await GetAsync(server.Server.ProxyAddress.Port, version, ("x-pico-endpoint", "open")));
        using var details = await server.AdminAsync("/status/endpoints/open");
        Assert.Contains("(admits only this host)", await details.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
    }

    [Fact]
    public async Task PortWithTokens_AgentRegistersTcp_LetsNobodyThroughAndSaysWhy()
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Auth.Secret, o.Proxy.Ports) = (TokenMint.Secret, [Port("db") with { Tokens = true }]));
        await using var agent = await server.ServeTcpAsync("db");
        var port = await server.PortAsync("db");

        Assert.Equal("unauthorized", await GetAsync(port.Port, "1.1"));
        Assert.Equal("protocol_mismatch", await GetAsync(port.Port, "1.1", Bearer("db")));
        Assert.StartsWith("the port is configured for http, but the agents registered the endpoint as tcp", port.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task HttpPort_WithoutAnAgent_AnswersWithTheError()
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.RestartWait, o.Proxy.Ports) = (TimeSpan.Zero, [Port("told") with { Protocol = PortProtocol.Http }, Port("seen")]));
        await (await server.ServeHttpAsync("seen")).DisposeAsync();

        var page = await server.PortsAsync(p => p.Items is [{ Upstreams: 0, State: "listening" }, { State: "listening" }]);

        foreach (var port in page.Items)
            Assert.Equal("no_available_upstreams", await GetAsync(port.Port, "1.1"));
    }

    private static (string, string) Bearer(string endpoint) =>
        ("Authorization", "Bearer " + TokenMint.Create("HS256", PacedClock.Shared.GetUtcNow(), new { endpoints = new[] { endpoint } }));

    // Gives the body, or Pico's error.
    private async Task<string> GetAsync(int port, string version, (string Name, string Value)? header = null, string path = "/")
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{port}{path}") { Version = new(version), VersionPolicy = HttpVersionPolicy.RequestVersionExact };
        if (header is var (name, value))
            request.Headers.Add(name, value);
        using var response = await _http.SendAsync(request, Stop);
        return response.StatusCode == HttpStatusCode.OK ? await response.Content.ReadAsStringAsync(Stop) : response.Headers.GetValues("x-pico-error").Single();
    }
}

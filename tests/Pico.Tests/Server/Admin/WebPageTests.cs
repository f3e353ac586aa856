using System.Net;
using System.Net.WebSockets;
using System.Text;
using Pico.Server.Proxy.Routing;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Admin;

/// <summary>A page of another site gets nothing from ports on loopback, such as those that kubectl forwards.</summary>
public sealed class WebPageTests
{
    [Theory(Timeout = 120_000)]
    [InlineData("/pico/v1/tunnel")]
    [InlineData("/pico/v1/forward")]
    public async Task Tunnel_WithAnOrigin_IsRefused(string path)
    {
        await using var server = await TestServer.StartAsync();
        var port = path == "/pico/v1/tunnel" ? server.Server.UpstreamAddress : server.Server.ProxyAddress;

        var refusal = await Assert.ThrowsAsync<WebSocketException>(
            () => TestAgent.ConnectAsync(port, path: path, configure: options => options.SetRequestHeader("Origin", "https://other.example")));

        Assert.Contains("'403'", refusal.Message, StringComparison.Ordinal);
        await using var program = await TestAgent.ConnectAsync(port, path: path);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("/pico/v1/tunnel", "Bearer", true, true)]
    [InlineData("/pico/v1/forward", "Bearer", true, true)]
    [InlineData("/pico/v1/tunnel", "Bearer", false, false)]
    [InlineData("/pico/v1/forward", "Bearer", false, false)]
    [InlineData("/pico/v1/tunnel", "Basic", true, false)]
    [InlineData("/pico/v1/forward", "Basic", true, false)]
    public async Task Tunnel_WithAGatewaysOrigin_IsAdmitted_OnlyWithAVerifiedBearerToken(string path, string scheme, bool hasKey, bool isAdmitted)
    {
        var isAgent = path == "/pico/v1/tunnel";
        await using var server = await TestServer.StartAsync(o => (isAgent ? o.Upstream.Auth : o.Proxy.Auth).Secret = hasKey ? TokenMint.Secret : "");
        var token = TokenMint.Create("HS256", PacedClock.Shared.GetUtcNow());
        var credential = scheme == "Basic" ? Convert.ToBase64String(Encoding.ASCII.GetBytes($"ann:{token}")) : token;

        var failure = await Record.ExceptionAsync(async () =>
        {
            var port = isAgent ? server.Server.UpstreamAddress : server.Server.ProxyAddress;
            await using var tunnel = await TestAgent.ConnectAsync(port, path: path, configure: Send);
        });

        Assert.Equal(isAdmitted ? null : typeof(WebSocketException), failure?.GetType());

        void Send(ClientWebSocketOptions options)
        {
            options.SetRequestHeader("Origin", "https://gateway.example");
            options.SetRequestHeader("Authorization", $"{scheme} {credential}");
        }
    }

    [Theory(Timeout = 120_000)]
    [InlineData("/status", "other.example:8003", false, HttpStatusCode.Forbidden)]
    [InlineData("/metrics", "localhost.other.example", false, HttpStatusCode.Forbidden)]
    [InlineData("/status", "other.example:8003", true, HttpStatusCode.OK)]
    [InlineData("/ready", "other.example:8003", false, HttpStatusCode.OK)]
    [InlineData("/status", "LOCALHOST:8003", false, HttpStatusCode.OK)]
    [InlineData("/status", "pico.localhost", false, HttpStatusCode.OK)]
    [InlineData("/metrics", "localhost.localdomain:8003", false, HttpStatusCode.OK)]
    [InlineData("/status", "[::1]:8003", false, HttpStatusCode.OK)]
    [InlineData("/status", "10.1.2.3", false, HttpStatusCode.OK)]
    [InlineData("/status", null, false, HttpStatusCode.OK)]
    [InlineData("/status", "BOX.example.:8003", false, HttpStatusCode.OK)]
    [InlineData("/status", "a.box.example", false, HttpStatusCode.Forbidden)]
    [InlineData("/metrics", "host.docker.internal:8003", false, HttpStatusCode.OK)]
    [InlineData("/metrics", "host.containers.internal:8003", false, HttpStatusCode.OK)]
    [InlineData("/metrics", "host.lima.internal:8003", false, HttpStatusCode.OK)]
    public async Task AdminPort_WithoutTokens_RefusesAForeignHostFromLoopback(string path, string? host, bool hasAuth, HttpStatusCode status)
    {
        await using var server = await TestServer.StartAsync(o => (o.Admin.Auth.Secret, o.OwnHosts) = (hasAuth ? TokenMint.Secret : "", ["box.example"]));
        using var client = new HttpClient();
        client.DefaultRequestHeaders.Host = host ?? Dns.GetHostName();
        client.DefaultRequestHeaders.Authorization = new("Bearer", TokenMint.Create("HS256", PacedClock.Shared.GetUtcNow()));

        using var response = await client.GetAsync($"http://{server.Server.AdminAddress}{path}", PortClients.Stop);

        Assert.Equal(status, response.StatusCode);
        var body = await response.Content.ReadAsStringAsync(PortClients.Stop);
        Assert.Equal(status == HttpStatusCode.Forbidden, body.Contains("--own-hosts", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("pico-admin", true)]
    [InlineData("pico-admin.dev.svc", true)]
    [InlineData("pico-admin.dev.svc.cluster.local", true)]
    [InlineData("pico-admin.dev", false)]
    [InlineData("pico-proxy.dev", false)]
    public void ChartsService_IsTrusted_UnlessAStrangerCanRegisterItsName(string host, bool isTrusted) =>
        Assert.Equal(isTrusted, new OwnHosts([], ["pico-gossip.dev.svc.cluster.local:8002"]).IsTrusted(host));
}

using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.ClientProxy;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>
/// Runs the recipe of docs/production.md#authentication-at-a-gateway. nginx leaves <c>hooks</c> open, and its clients must not reach <c>app</c>.
/// </summary>
public sealed class GatewayRulesTests
{
    private const string Host = "Host: hooks.example.com\r\n";
    private const string Upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
    private const string Tunnel = "Sec-WebSocket-Protocol: pico.v1\r\n";

    [Fact(Timeout = 180_000)]
    public async Task Recipe_ClosesEachWayToAnotherEndpoint()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key");
        await using var hooks = await StartServiceAsync("hooks");
        await using var app = await StartServiceAsync("app");
        string[] options =
        [
            "--proxy.auth.public-key-files", folder.Write("key.pem", TokenIssuer.Pem(issuer)), "--proxy.open-endpoints", "hooks,app",
            "--proxy.trusted-proxies", "127.0.0.1", "--proxy.base-domain", "example.com,other.test",
        ];
        await using var pico = await Deployment.StartAsync($"hooks/{hooks.Port},app/{app.Port}", options);
        var recipe = Guide.Blocks("Authentication at a gateway", "nginx", "production.md")[0]
            .Replace("10.0.0.1:8000", pico.Proxy.Authority, StringComparison.Ordinal);
        await using var nginx = await NginxService.StartAsync($"server_name hooks.example.com; {recipe}");
        var gateway = new Uri($"http://127.0.0.1:{nginx.Port}");
        var password = issuer.Mint(TimeSpan.FromHours(1), "app");
        var login = $"Proxy-Authorization: Basic {Convert.ToBase64String(Encoding.ASCII.GetBytes($"app:{password}"))}\r\n";
        (string Request, string SignOfSuccess)[] ways =
        [
            ($"GET / HTTP/1.1\r\n{Host}x-pico-endpoint: app\r\nx-pico-authorization: Bearer {password}\r\n", "served-by: app"),
            ("GET / HTTP/1.1\r\nHost: app.other.test\r\n", "served-by: app"),
            ($"GET http://hooks.example.com/ HTTP/1.1\r\n{Host}{login}", "served-by: app"),
            ($"CONNECT hooks.example.com:80 HTTP/1.1\r\n{Host}{login}", "HTTP/1.1 200"),
            ($"GET /pico/v1/forward HTTP/1.1\r\n{Host}{Upgrade}{Tunnel}", "pico.v1"),
            ($"GET /pico/v1/forward HTTP/1.1\r\n{Host}{Upgrade}Sec-WebSocket-Protocol: chat\r\n{Tunnel}", "pico.v1"),
            // For nginx, this path is /pico/forward. So a rule for the path would not do.
            ($"GET /pico/v1//../forward HTTP/1.1\r\n{Host}{Upgrade}{Tunnel}", "pico.v1"),
        ];

        foreach (var (request, signOfSuccess) in ways)
        {
            Assert.Contains(signOfSuccess, await AskAsync(pico.Proxy, request), StringComparison.Ordinal);
            Assert.DoesNotContain(signOfSuccess, await AskAsync(gateway, request), StringComparison.Ordinal);
        }

        Assert.StartsWith("HTTP/1.1 4", await AskAsync(gateway, $"GET /pico/v1/forward HTTP/1.1\r\n{Host}{Upgrade}"), StringComparison.Ordinal);
        Assert.StartsWith("HTTP/1.1 101", await AskAsync(gateway, $"GET / HTTP/1.1\r\n{Host}{Upgrade}"), StringComparison.Ordinal);
        // nginx chooses its block by the URL, so this Host must not reach Pico.
        var twoNames = await AskAsync(gateway, "GET http://hooks.example.com/ HTTP/1.1\r\nHost: app.example.com\r\n");
        Assert.Contains("served-by: hooks", twoNames, StringComparison.Ordinal);
    }

    private static async Task<string> AskAsync(Uri address, string head)
    {
        await using var client = await RawConnection.ConnectAsync(address);
        await client.SendAsync(head + "\r\n");
        return await client.ReadHeadAsync();
    }

    private static Task<WebService> StartServiceAsync(string name) => WebService.StartAsync(service => service.UseWebSockets().Run(async context =>
    {
        context.Response.Headers.Append("served-by", name);
        if (context.WebSockets.IsWebSocketRequest)
            (await context.WebSockets.AcceptWebSocketAsync()).Dispose();
    }));
}

using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Security;

/// <summary>nginx caches in front of Pico, and the service lets everybody keep its responses.</summary>
public sealed class SharedCacheTests
{
    [Fact(Timeout = 180_000)]
    public async Task Nginx_KeepsAnOpenResponse_AndNoProtectedOne()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key");
        await using var service = await NginxService.StartAsync("add_header Cache-Control 'public, max-age=600, s-maxage=600'; return 200 $request_id;");
        await using var pico = await Deployment.StartAsync(
            $"open/{service.Port},secret/{service.Port},listed/{service.Port}?access=127.0.0.7",
            [
                "--proxy.auth.public-key-files", folder.Write("key.pem", TokenIssuer.Pem(issuer)), "--proxy.open-endpoints", "open,listed",
                "--proxy.trusted-proxies", "127.0.0.1",
            ]);
        await using var cache = await NginxService.StartAsync(
            $$"""
            location / {
              proxy_pass http://{{pico.Proxy.Authority}}; proxy_http_version 1.1; proxy_cache shared; proxy_cache_key $host$uri;
              proxy_set_header Host $host; proxy_set_header X-Forwarded-For $remote_addr;
            }
            """,
            http: "proxy_cache_path cache keys_zone=shared:1m;");
        var token = $"x-pico-authorization: Bearer {issuer.Mint(TimeSpan.FromHours(1), "secret")}";

        Assert.Equal((await AskAsync("open")).Succeeded().Text, (await AskAsync("open")).Succeeded().Text);
        (await AskAsync("secret", "-H", token)).Succeeded();
        (await AskAsync("secret")).IsPicoError(401, "unauthorized");
        (await AskAsync("listed", "--interface", "127.0.0.7")).Succeeded();
        (await AskAsync("listed")).IsPicoError(403, "address_not_permitted");

        Task<CurlResponse> AskAsync(string endpointId, params string[] options) =>
            Curl.RunAsync([.. options, "-H", $"Host: {endpointId}.localhost", $"http://127.0.0.1:{cache.Port}/"]);
    }
}

using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Security;

/// <summary>Ordinary clients of a server with default settings, behind an HTTP load balancer that the server does not list, are refused by no rule.</summary>
public sealed class BalancedClientTests
{
    [Fact(Timeout = 180_000)]
    public async Task AgentForwarderStatusAndCurl_AreServed()
    {
        await using var service = await NginxService.StartAsync("return 200 served;");
        await using var server = await ServerProcess.StartAsync();
        var (proxy, upstream, admin) = (Ports.Free(), Ports.Free(), Ports.Free());
        await using var balancer = await HAProxy.StartAsync(Listen(proxy, server.Proxy) + Listen(upstream, server.Upstream) + Listen(admin, server.Admin));
        await using var agent = await AgentProcess.StartAsync(
            new($"ws://localhost:{upstream}"), $"web/{service.Port},near/{service.Port}?access=127.0.0.0/8,db/tcp://127.0.0.1:{service.Port}");
        await using var forward = await ForwardProcess.StartAsync(new($"http://localhost:{proxy}"), "db");
        string[][] requests =
        [
            ["-H", "Host: web.localhost"],
            ["-H", "Host: near.localhost"],
            ["-H", "x-pico-endpoint: web"],
            ["-H", "x-pico-endpoint: web", "-H", "Host: pico.example.com"],
            ["-H", "x-pico-endpoint: web", "-H", "Host: web.localhost"],
            ["-H", "Host: web.localhost", "-H", "Origin: https://web.localhost"],
        ];

        // HTTP/2 has only absolute URLs, which must not arrive as requests to a proxy.
        foreach (var arguments in requests.SelectMany(request => new[] { request, [.. request, "--http2-prior-knowledge"] }))
            Assert.Equal("served", (await Curl.RunAsync([.. arguments, $"http://127.0.0.1:{proxy}/"])).Succeeded().Text);
        Assert.Equal("served", (await Curl.RunAsync([$"http://127.0.0.1:{forward.Port}/"])).Succeeded().Text);
        var status = await PicoProgram.RunAsync("status", "endpoints", "--server", $"http://localhost:{admin}");
        Assert.Contains("web", status.Succeeded().Text, StringComparison.Ordinal);
        Assert.DoesNotContain("access_refused", await Readiness.GetAsync(new(server.Admin, "/status?scope=cluster")), StringComparison.Ordinal);
    }

    private static string Listen(int port, Uri server) =>
        HAProxy.Listen($"port{port}", $"127.0.0.1:{port}", [server.Authority], "mode http", "option forwardfor");
}

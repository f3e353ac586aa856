using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>With <c>send-proxy</c>, nginx behind a TCP endpoint sees the address of Pico's client.</summary>
public sealed class ClientAddressTests
{
    [Fact(Timeout = 180_000)]
    public async Task Nginx_ShowsTheClientsAddress_Locally_Relayed_AndThroughForward()
    {
        var (service, gossip, nearPort, farPort, balanced) = (Ports.Free(), Ports.Free(), Ports.Free(), Ports.Free(), Ports.Free());
        await using var nginx = await NginxService.StartAsync($"listen 127.0.0.1:{service} proxy_protocol; return 200 $proxy_protocol_addr;");
        await using var near = await ServerProcess.StartAsync("--cluster.bind-addr", $"127.0.0.1:{gossip}", "--proxy.ports", $"one=127.0.0.1:{nearPort}");
        await using var far = await ServerProcess.StartAsync(
            "--cluster.join", $"127.0.0.1:{gossip}", "--proxy.ports", $"two=127.0.0.1:{farPort}", "--proxy.trusted-proxies", "127.0.0.9");
        await using var agent = await AgentProcess.StartAsync(
            near.Upstream, $"one/tcp://127.0.0.1:{service}?send-proxy=v1&health=tcp,two/tcp://127.0.0.1:{service}?send-proxy=v2&health=tcp");
        await ServerProcess.WaitUntilKnownAsync([near, far], "one", "two");
        await using var balancer = await HAProxy.StartAsync(HAProxy.Listen(
            "proxy",
            $"127.0.0.1:{balanced}",
            [$"{far.Proxy.Authority} source 127.0.0.9"],
            "mode http",
            "http-request set-header X-Forwarded-For 10.1.0.7"));
        await using var forward = await ForwardProcess.StartAsync(near.Proxy, "two");
        await using var relayedForward = await ForwardProcess.StartAsync(new($"http://127.0.0.1:{balanced}"), "one");

        Assert.Equal("127.0.0.7", await AskAsync(nearPort));
        Assert.Equal("127.0.0.7", await AskAsync(farPort));
        // The server's client is the forwarder.
        Assert.Equal("127.0.0.1", await AskAsync(forward.Port));
        Assert.Equal("10.1.0.7", await AskAsync(relayedForward.Port));
    }

    private static async Task<string> AskAsync(int port) => (await Curl.RunAsync(["--interface", "127.0.0.7", $"http://127.0.0.1:{port}/"])).Succeeded().Text;
}

using System.Net.Sockets;
using System.Text;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Hosting;

/// <summary>A balancer that speaks the PROXY protocol may put its header before its health checks too, as AWS's NLB does.</summary>
public sealed class AdminProxyHeaderTests
{
    private const string Version1 = "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n";
    private const string Version2Local = "\r\n\r\n\0\r\nQUIT\n\x20\0\0\0";

    [Theory]
    [InlineData(true, "127.0.0.1", Version1, 200)]
    [InlineData(true, "127.0.0.1", Version2Local, 200)]
    [InlineData(true, "127.0.0.1", "", 200)]
    [InlineData(true, "192.0.2.9", Version1, 400)]
    [InlineData(false, "127.0.0.1", Version1, 400)]
    public async Task HealthCheck_PassesWithOrWithoutAHeader_FromWhoeverMaySendOne(bool speaksIt, string trusted, string header, int status)
    {
        await using var server = await TestServer.StartAsync(options =>
        {
            options.Proxy.ProxyProtocol = speaksIt;
            options.Proxy.TrustedProxies = [trusted];
            options.Upstream.AllowUnauthenticatedFrom = ["127.0.0.1"];
        });
        using var client = new TcpClient();
        await client.ConnectAsync(server.Server.AdminAddress, TestContext.Current.CancellationToken);

        await client.GetStream().WriteAsync(
            Encoding.Latin1.GetBytes($"{header}GET /health HTTP/1.1\r\nHost: a\r\n\r\n"), TestContext.Current.CancellationToken);

        using var answer = new StreamReader(client.GetStream());
        Assert.StartsWith($"HTTP/1.1 {status} ", await answer.ReadLineAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }
}

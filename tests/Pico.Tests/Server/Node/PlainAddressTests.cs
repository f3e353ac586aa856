using System.Net;
using Pico.Server.Node;
using Pico.Server.Proxy.Forwarded;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Node;

/// <summary>An IPv4 client or agent has its IPv4 address wherever it is shown, also on a port that listens on all addresses.</summary>
public sealed class PlainAddressTests
{
    [Fact]
    public async Task Server_OnAllAddresses_ShowsIPv4AsSuch_InLogsAndStatus()
    {
        using var folder = new TempFolder();
        using var log = new RecordingLogger();
        string status;
        await using (var server = await TestServer.StartAsync(
            o =>
            {
                (o.Proxy.BindAddress, o.Upstream.BindAddress) = (":0", ":0");
                (o.Proxy.AccessLog.IsEnabled, o.Proxy.AccessLog.Output) = (true, folder.File("access.log"));
            },
            log))
        {
            await using var agent = await TestAgent.ConnectAsync(new IPEndPoint(IPAddress.Loopback, server.Server.UpstreamAddress.Port));
            foreach (var version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
                await AskAsync(server.Server.ProxyAddress.Port, version);
            await server.StatusAsync(s => s.Tunnels.Count == 1);
            await Eventually.TrueAsync(() => File.Exists(folder.File("access.log")) && File.ReadAllLines(folder.File("access.log")).Length >= 2);
            using var answer = await server.AdminAsync("/status");
            status = await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        }

        var lines = await File.ReadAllLinesAsync(folder.File("access.log"), TestContext.Current.CancellationToken);
        Assert.Equal(2, lines.Length);
        Assert.All(lines, line => Assert.Contains("\"client\":\"127.0.0.1\"", line, StringComparison.Ordinal));
        Assert.Contains("\"127.0.0.1:", status, StringComparison.Ordinal);
        Assert.Contains(log.Messages, m => m.Message.Contains("127.0.0.1:", StringComparison.Ordinal));
        Assert.DoesNotContain(log.Messages.Select(m => m.Message).Append(status), text => text.Contains("::ffff:", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("::ffff:192.0.2.7", "192.0.2.7")]
    [InlineData("[::ffff:192.0.2.7]:4711", "192.0.2.7")]
    [InlineData("2001:db8::7", "2001:db8::7")]
    public void Client_ThatAProxyNames_IsShownPlainly(string named, string shown) =>
        Assert.Equal(shown, ForwardedClient.Find(System.Text.Encoding.ASCII.GetBytes(named), default, new TrustedNetworks([]))?.ToString());

    [Fact]
    public void EndPoint_IsThePlainOne_AndAnyOtherStays()
    {
        Assert.Equal(new IPEndPoint(IPAddress.Loopback, 80), PlainAddress.Of(new IPEndPoint(IPAddress.Loopback.MapToIPv6(), 80)));
        var others = new EndPoint?[] { new IPEndPoint(IPAddress.IPv6Loopback, 80), new DnsEndPoint("orders.test", 80), null };
        Assert.All(others, other => Assert.Same(other, PlainAddress.Of(other)));
    }

    private static async Task AskAsync(int port, Version version)
    {
        using var http = new HttpClient { Timeout = PacedClock.RealPatience };
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{port}/") { Headers = { Host = "orders.test" }, Version = version, VersionPolicy = HttpVersionPolicy.RequestVersionExact };
        using var response = await http.SendAsync(request, TestContext.Current.CancellationToken);
    }
}

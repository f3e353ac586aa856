using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Agent;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Proxy.Connections;

/// <summary>Behind a trusted balancer, the server knows an agent's own address, and the agent a caller's.</summary>
public sealed class TrueAddressTests
{
    private const string ForwardedFor = "X-Forwarded-For: 198.51.100.1, 203.0.113.7\r\n";
    private const string Header = "PROXY TCP4 203.0.113.9 192.0.2.1 4711 443\r\n";

    private static CancellationToken Soon => LoggedAgent.Soon;

    [Theory]
    [InlineData("127.0.0.1", "", "203.0.113.7:0")]
    [InlineData("192.0.2.0/24", "", "127.0.0.1:")]
    [InlineData("127.0.0.1", Header, "203.0.113.9:4711")]
    [InlineData("127.0.0.1,203.0.113.9", Header, "203.0.113.9:4711")]
    public async Task Agent_BehindABalancer_HasTheAddressThatATrustedOneNames(string trusted, string header, string expected)
    {
        await using var server = await TestServer.StartAsync(o =>
        {
            (o.Upstream.TrustedProxies, o.Upstream.ProxyProtocol) = (trusted.Split(','), header != "");
            o.Upstream.AllowUnauthenticatedFrom = ["0.0.0.0/0"];
        });
        using var balancer = new Pico.Tests.Fixtures.Agent.TestService { Serve = socket => BalanceAsync(socket, server.Server.UpstreamAddress, header) };

        await using var agent = new RunningAgent(Options(new IPEndPoint(IPAddress.Loopback, balancer.Port), "web/1"));

        await agent.Agent.WhenReady.WaitAsync(Soon);
        var status = await (await server.AdminAsync("/status")).Content.ReadAsStringAsync(Soon);
        Assert.Contains($"\"{expected}", status, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Handshakes_BehindTheProxyProtocol_AreCountedForEachAgent()
    {
        await using var server = await TestServer.StartAsync(
            o => (o.Upstream.ProxyProtocol, o.Upstream.TrustedProxies, o.Upstream.Limits.HandshakesPerClient) = (true, ["127.0.0.1"], 1));
        using var first = await SendAsync(server.Server.UpstreamAddress, $"{Header}GET / HTTP/1.1\r\nHost: a\r\n\r\n");
        Assert.StartsWith("HTTP/1.1 ", await TestNode.ReadHeadAsync(first), StringComparison.Ordinal);

        using var other = await SendAsync(server.Server.UpstreamAddress, "PROXY TCP4 203.0.113.10 192.0.2.1 1 443\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n");
        using var probe = await SendAsync(server.Server.AdminAddress, $"{Header}GET /ready HTTP/1.1\r\nHost: localhost\r\n\r\n");

        Assert.StartsWith("HTTP/1.1 ", await TestNode.ReadHeadAsync(other), StringComparison.Ordinal);
        Assert.StartsWith("HTTP/1.1 200", await TestNode.ReadHeadAsync(probe), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("127.0.0.1", "203.0.113.7:0")]
    [InlineData("192.0.2.0/24", "127.0.0.1:")]
    public async Task Caller_OfAWebSocket_IsRecordedAsATrustedBalancerNamesIt(string trusted, string expected)
    {
        using var folder = new TempFolder();
        using var service = new Pico.Tests.Fixtures.Agent.TestService();
        await using var server = await TestServer.StartAsync(o => o.Proxy.TrustedProxies = [trusted]);
        var options = Options(server.Server.UpstreamAddress, $"web/127.0.0.1:{service.Port}");
        options.ConnectionLog = folder.File("log");
        await using (var agent = new RunningAgent(options))
        {
            await agent.Agent.WhenReady.WaitAsync(Soon);
            using var client = await SendAsync(
                server.Server.ProxyAddress,
                $"GET / HTTP/1.1\r\nHost: a\r\nx-pico-endpoint: web\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n{ForwardedFor}\r\n");
            using var socket = await service.Connections.Reader.ReadAsync(Soon);
        }

        Assert.Contains($"\"caller\":\"{expected}", await File.ReadAllTextAsync(folder.File("log"), Soon), StringComparison.Ordinal);
    }

    private static AgentOptions Options(IPEndPoint server, string endpoint) =>
        new() { Servers = [new($"ws://{server}")], Endpoints = [LoggedAgent.Spec(endpoint)], Connections = 1, GracePeriod = TimeSpan.Zero };

    private static async Task<NetworkStream> SendAsync(IPEndPoint address, string text)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(address, Soon);
        await socket.SendAsync(Encoding.ASCII.GetBytes(text), Soon);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private static async Task BalanceAsync(Socket socket, IPEndPoint server, string header)
    {
        await using var agent = new NetworkStream(socket, ownsSocket: true);
        var head = await TestNode.ReadHeadAsync(agent);
        await using var node = await SendAsync(server, $"{header}{head.TrimEnd()}\r\n{ForwardedFor}\r\n");
        await Task.WhenAny(agent.CopyToAsync(node), node.CopyToAsync(agent));
    }
}

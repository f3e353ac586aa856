using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using H2Service = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Proxy;

/// <summary>
/// A whole server decides the same for a request, whether the lean path takes it or the general one, which has a connection since its first request was for that.
/// The service is the endpoint <c>orders</c>, of HTTP/1.1. <see cref="EveryWayInTests"/> has the refusals.
/// </summary>
public sealed class BothPathsTests : IAsyncLifetime
{
    /// <summary>Is answered by Pico itself, on the general path, which has the connection from then on.</summary>
    private const string HandOver = "OPTIONS * HTTP/1.1\r\nHost: orders.test\r\nMax-Forwards: 0\r\n\r\n";

    private readonly ConcurrentQueue<string> _seen = new();
    private readonly RecordingLogger _log = new();
    private TestServer _server = null!;
    private TestAgent _agent = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IPEndPoint Proxy => _server.Server.ProxyAddress;

    public async ValueTask InitializeAsync()
    {
        _server = await TestServer.StartAsync(loggers: _log);
        _agent = await TestAgent.ConnectAsync(_server, serve: AnswerAsync);
        Assert.Null(await _agent.RegisterAsync("orders", EndpointProtocol.Http));
    }

    public async ValueTask DisposeAsync()
    {
        await _agent.DisposeAsync();
        await _server.DisposeAsync();
        _log.Dispose();
    }

    [Theory]
    [InlineData("GET http://orders.test/a?b HTTP/1.1\r\nHost: other.test", "GET /a?b HTTP/1.1", "Host: orders.test")]
    [InlineData("GET http://Orders.test:80 HTTP/1.1\r\nHost: other.test", "GET / HTTP/1.1", "Host: Orders.test:80")]
    [InlineData("GET http://orders.test/ HTTP/1.0\r\nConnection: keep-alive", "GET / HTTP/1.1", "Host: orders.test")]
    [InlineData("GET http://orders.test/ HTTP/1.1\r\nHost: other.test", "X-Forwarded-Host: orders.test", "Forwarded: for=127.0.0.1;host=orders.test;proto=http")]
    [InlineData("OPTIONS / HTTP/1.1\r\nHost: orders.test\r\nMax-Forwards: 7", "Max-Forwards: 6")]
    [InlineData("OPTIONS / HTTP/1.1\r\nHost: orders.test\r\nConnection: Max-Forwards\r\nMax-Forwards: 007", "Max-Forwards: 6")]
    [InlineData("TRACE / HTTP/1.1\r\nHost: orders.test\r\nMax-Forwards: 1", "Max-Forwards: 0")]
    [InlineData("TRACE / HTTP/1.1\r\nHost: orders.test\r\nMax-Forwards: 99999999999999999999", "Max-Forwards: 9223372036854775806")]
    [InlineData("OPTIONS / HTTP/1.1\r\nHost: orders.test\r\nMax-Forwards: -1", "Max-Forwards: -1")]
    [InlineData("GET / HTTP/1.1\r\nHost: orders.test\r\nMax-Forwards: 0", "Max-Forwards: 0")]
    [InlineData("GET / HTTP/1.1\r\nHost: orders.test\r\nCDN-Loop: cdn.example\r\nConnection: CDN-Loop", "CDN-Loop: cdn.example", "CDN-Loop: pico;endpoint=orders")]
    [InlineData("GET / HTTP/1.1\r\nHost: orders.test\r\nForwarded: for=10.0.0.1;proto=https", "CDN-Loop: pico;endpoint=orders", "X-Forwarded-Proto: http")]
    public async Task Request_OnEitherPath_ReachesTheServiceAlike(string request, params string[] expected)
    {
        var lean = await AskAsync("", request);
        var general = await AskAsync(HandOver, request);

        Assert.Equal((200, ""), lean);
        Assert.Equal((200, ""), general);
        var heads = _seen.Select(h => h.Split("\r\n").Order(StringComparer.Ordinal)).ToArray();
        Assert.Equal(2, heads.Length);
        Assert.Equal(heads[0], heads[1]);
        Assert.Subset(heads[0].ToHashSet(), expected.ToHashSet());
    }

    [Theory]
    [InlineData("")]
    [InlineData(HandOver)]
    public async Task Trace_ThatMayGoNoFurther_IsAnsweredWithWhatCame(string before)
    {
        using var client = await ConnectAsync(before);

        await SendAsync(client, "TRACE /a HTTP/1.1\r\nHost: orders.test\r\nMax-Forwards: 0\r\nX-A: 1\r\nCookie: secret\r\nAuthorization: secret\r\n\r\n");

        var (head, body) = await ReadAsync(client);
        Assert.StartsWith("HTTP/1.1 200 ", head, StringComparison.Ordinal);
        Assert.Contains("Content-Type: message/http\r\n", head, StringComparison.Ordinal);
        Assert.StartsWith("TRACE /a HTTP/1.1\r\n", body, StringComparison.Ordinal);
        Assert.Contains("X-A: 1\r\n", body, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", body, StringComparison.Ordinal);
        Assert.Empty(_seen);
    }

    [Fact]
    public async Task AbsoluteTarget_ToAnHttp2Service_NamesTheHost()
    {
        await using var service = await H2Service.StartAsync(HttpProtocols.Http2, context =>
        {
            _seen.Enqueue($"{context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget} {context.Request.Host} {context.Request.Headers["X-Forwarded-Host"]}");
            return Task.CompletedTask;
        });
        await using var agent = await TestAgent.ConnectAsync(_server, new() { Id = "agent-2" }, serve: ProxyTestServer.To(service.Port));
        Assert.Null(await agent.RegisterAsync("rpc", EndpointProtocol.H2C));

        Assert.Equal((200, ""), await AskAsync("", "GET http://rpc.test/a HTTP/1.1\r\nHost: orders.test"));

        Assert.Equal(["/a rpc.test rpc.test"], _seen);
    }

    [Theory]
    [InlineData(EndpointProtocol.Http)]
    [InlineData(EndpointProtocol.H2C)]
    public async Task Endpoint_ThatLeadsToTheProxyPortItself_IsFoundOutWithinAFewHops(EndpointProtocol protocol)
    {
        var hops = 0;
        await using var agent = await TestAgent.ConnectAsync(_server, new() { Id = "agent-2" }, serve: stream =>
        {
            Interlocked.Increment(ref hops);
            return ProxyTestServer.To(Proxy.Port)(stream);
        });
        Assert.Null(await agent.RegisterAsync("round", protocol));

        Assert.Equal((508, "loop_detected"), await AskAsync("", "GET / HTTP/1.1\r\nHost: round.test"));

        Assert.InRange(hops, 1, 6);
    }

    [Fact]
    public async Task TwoServers_ThatLeadToEachOther_FindOut()
    {
        await using var other = await TestServer.StartAsync(o => o.NodeId = "node-2");
        await using var there = await TestAgent.ConnectAsync(_server, new() { Id = "agent-2" }, serve: ProxyTestServer.To(other.Server.ProxyAddress.Port));
        await using var back = await TestAgent.ConnectAsync(other, serve: ProxyTestServer.To(Proxy.Port));
        Assert.Null(await there.RegisterAsync("round", EndpointProtocol.Http));
        Assert.Null(await back.RegisterAsync("round", EndpointProtocol.Http));

        Assert.Equal((508, "loop_detected"), await AskAsync("", "GET / HTTP/1.1\r\nHost: round.test"));
    }

    [Theory]
    [InlineData("", "X-Forwarded-Proto: https")]
    [InlineData(HandOver, "X-Forwarded-Proto: https")]
    [InlineData("", "Forwarded: for=10.0.0.1")]
    [InlineData(HandOver, "X-Real-IP: 10.0.0.1")]
    public async Task HeaderOfAnUntrustedSender_IsDroppedWithAWord(string before, string header)
    {
        await AskAsync(before, $"GET / HTTP/1.1\r\nHost: orders.test\r\n{header}");
        await AskAsync(before, $"GET / HTTP/1.1\r\nHost: orders.test\r\n{header}");

        Assert.DoesNotContain(header, string.Concat(_seen), StringComparison.Ordinal);
        Assert.Single(_log.Messages, m => m.Message.StartsWith($"Dropping {header.Split(':')[0]} from 127.0.0.1", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("PROXY TCP4 192.0.2.9 198.51.100.1 1 2\r\n")]
    [InlineData("\r\n\r\n\0\r\nQUIT\n\u0021\u0011\0\u000c\u0001\u0001\u0001\u0001\u0001\u0001\u0001\u0001\0\u0001\0\u0002")]
    public async Task ProxyProtocol_WhereItIsOff_IsRefusedWithAWord(string header)
    {
        Assert.Equal((400, "bad_request"), await AskAsync("", header + "GET / HTTP/1.1\r\nHost: orders.test"));

        Assert.Single(_log.Messages, m => m.Message.Contains("proxy.proxy-protocol is off", StringComparison.Ordinal));
    }

    private async Task AnswerAsync(TunnelStream stream)
    {
        while (await Fixtures.Server.TestService.ReadHeadAsync(stream) is { } head)
        {
            _seen.Enqueue(head);
            await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
        }
    }

    /// <summary>Sends the head <paramref name="request"/>, after <paramref name="before"/> has been answered; gives the status, and Pico's error.</summary>
    private async Task<(int Status, string Code)> AskAsync(string before, string request)
    {
        using var client = await ConnectAsync(before);
        await SendAsync(client, request + "\r\n\r\n");
        var (head, _) = await ReadAsync(client);
        var code = head.Split("\r\n").SingleOrDefault(l => l.StartsWith("x-pico-error: ", StringComparison.Ordinal));
        return (int.Parse(head.Split(' ')[1]), code?["x-pico-error: ".Length..] ?? "");
    }

    private async Task<TcpClient> ConnectAsync(string before)
    {
        var client = new TcpClient();
        await client.ConnectAsync(Proxy, Cancel);
        if (before.Length > 0)
        {
            await SendAsync(client, before);
            Assert.StartsWith("HTTP/1.1 200 ", (await ReadAsync(client)).Head, StringComparison.Ordinal);
        }

        return client;
    }

    private static Task SendAsync(TcpClient client, string text) => client.GetStream().WriteAsync(Encoding.Latin1.GetBytes(text), Cancel).AsTask();

    /// <summary>Reads one response with its Content-Length.</summary>
    private static async Task<(string Head, string Body)> ReadAsync(TcpClient client)
    {
        using var patience = Deadline.After(TimeSpan.FromSeconds(20), PacedClock.Shared);
        var text = new StringBuilder();
        var next = new byte[1];
        while (!text.ToString().EndsWith("\r\n\r\n", StringComparison.Ordinal))
        {
            await client.GetStream().ReadExactlyAsync(next, patience.Token);
            text.Append((char)next[0]);
        }

        var head = text.ToString();
        var length = head.Split("\r\n").SingleOrDefault(l => l.StartsWith("Content-Length: ", StringComparison.OrdinalIgnoreCase));
        var body = new byte[length is null ? 0 : int.Parse(length.Split(' ')[1])];
        await client.GetStream().ReadExactlyAsync(body, patience.Token);
        return (head, Encoding.Latin1.GetString(body));
    }
}

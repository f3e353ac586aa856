using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;
using TestService = Pico.Tests.Fixtures.Server.TestService;

namespace Pico.Tests.Server.Proxy;

/// <summary>No client fills the log. The server's clock stands still, so each limited line can appear once.</summary>
public sealed class LogFloodTests : IDisposable
{
    private const int Times = 30;

    private readonly RecordingLogger _log = new();
    private int _linesBefore;

    private string[] Lines => LinesAtOrAbove(LogLevel.Information);

    public void Dispose() => _log.Dispose();

    [Theory(Timeout = 120_000)]
    [InlineData(EndpointProtocol.Http)]
    [InlineData(EndpointProtocol.H2C)]
    public async Task Clients_ThatLeaveOpenStreams_CauseNoLine(EndpointProtocol protocol)
    {
        var protocols = protocol == EndpointProtocol.H2C ? HttpProtocols.Http2 : HttpProtocols.Http1;
        await using var service = await Fixtures.Proxy.TestService.StartAsync(protocols, async context =>
        {
            await context.Response.WriteAsync("watching");
            await Task.Delay(Timeout.InfiniteTimeSpan, PacedClock.Shared, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        });
        await using var server = await StartAsync();
        await using var agent = await AddAgentAsync(server, protocol, ProxyTestServer.To(service.Port));

        for (var i = 0; i < Times; i++)
        {
            using var client = await Http2Client.ConnectAsync(server.Server.ProxyAddress);
            await client.SendHeadAsync(1, [(":method", "POST"), (":scheme", "http"), (":authority", "web.test"), (":path", "/")], endStream: false);
            await client.SendAsync(Http2Type.Data, 0, 1, "watch"u8);
            Assert.Equal("200", await client.OutcomeAsync(1));
            if (i % 2 == 0)
                await client.SendAsync(Http2Frames.Frame(Http2Type.RstStream, 1, 8));
        }

        await server.StatusAsync(s => s.Endpoints[0].Upstreams[0].Outstanding == 0);
        Assert.Empty(Lines);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("1.1", EndpointProtocol.Http, "garbage\r\n\r\n")]
    [InlineData("1.1", EndpointProtocol.Http, null)]
    [InlineData("2.0", EndpointProtocol.Http, "garbage\r\n\r\n")]
    [InlineData("2.0", EndpointProtocol.Http, null)]
    [InlineData("2.0", EndpointProtocol.H2C, "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n")]
    [InlineData("2.0", EndpointProtocol.H2C, null)]
    public async Task Service_ThatFailsEveryRequest_IsOneLine(string version, EndpointProtocol protocol, string? answer)
    {
        await using var server = await StartAsync();
        await using var agent = await AddAgentAsync(server, protocol, async stream => await stream.WriteAsync(Encoding.ASCII.GetBytes(answer!)));
        if (answer is null)
        {
            agent.Handler.AutoAccept = false;
            agent.Handler.Serve = stream => Task.Run(() => stream.Refuse(StreamError.ServiceUnreachable, "connection refused"));
        }

        using var http = new HttpClient { DefaultRequestVersion = new(version), DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };
        http.DefaultRequestHeaders.Host = "web.test";
        for (var i = 0; i < Times; i++)
        {
            using var response = await http.GetAsync($"http://{server.Server.ProxyAddress}/", Stop);
            Assert.Equal(HttpStatusCode.BadGateway, response.StatusCode);
        }

        Assert.StartsWith("Endpoint web", Assert.Single(Lines), StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task Clients_ThatBreakHttp2_AreOneLine()
    {
        await using var server = await StartAsync();

        for (var i = 0; i < Times; i++)
        {
            using var client = await Http2Client.ConnectAsync(server.Server.ProxyAddress);
            await client.SendAsync(Http2Type.Data, 0, 0, "no stream"u8);
            Assert.StartsWith("goaway", await client.OutcomeAsync(1), StringComparison.Ordinal);
        }

        await _log.WaitForAsync("HTTP/2 protocol error", TimeSpan.FromMinutes(1));
        Assert.Single(Lines);
    }

    [Fact(Timeout = 120_000)]
    public async Task ForwardClients_ThatBreakTheProtocol_AreOneLine()
    {
        await using var server = await StartAsync();

        for (var i = 0; i < Times; i++)
        {
            await using var client = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward");
            await client.Socket.SendAsync(Enumerable.Repeat(byte.MaxValue, 64).ToArray(), WebSocketMessageType.Binary, endOfMessage: true, Stop);
            await client.Tunnel.Completion.WaitAsync(TimeSpan.FromSeconds(20), PacedClock.Shared, Stop);
        }

        Assert.Contains("is broken", Assert.Single(Lines), StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task Clients_ThatResetAtAnyPoint_CauseNoWarningExceptForAnUnexpectedProxyHeader()
    {
        string[] beginnings =
        [
            "", "G", "\x16\x03\x01\x02\x00\x01", "PROXY TCP4 192.0.2.7", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "GET / HTTP/1.1\r\nHost: web.test\r\n\r\n",
            "POST / HTTP/1.1\r\nHost: web.test\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhe", "TRACE / HTTP/1.1\r\nHost: web.test\r\nMax-Forwards: 0\r\n\r\n",
            "GET /pico/v1/forward HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                + "Sec-WebSocket-Protocol: pico.v1\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n",
        ];
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("localhost");
        foreach (var hasTls in new[] { false, true })
        {
            await using var server = await StartAsync(o =>
            {
                if (hasTls)
                    (o.Proxy.Tls.CertificateFile, o.Proxy.Tls.KeyFile) = certificate.WriteTo(folder);
                (o.Proxy.TlsPassthroughBindAddress, o.Proxy.TrustedProxies) = ("127.0.0.1:0", ["127.0.0.1"]);
                o.Proxy.Ports = [Port("db") with { Tls = hasTls }, Port("web") with { Tls = hasTls, ProxyProtocol = hasTls }];
            });
            await using var database = await server.ServeTcpAsync("db");
            await using var agent = await AddAgentAsync(server, EndpointProtocol.Http, TestService.Answering("hello"));
            int[] ports = [server.Server.ProxyAddress.Port, server.Server.TlsPassthroughAddress.Port, .. (await server.PortsAsync()).Items.Select(p => p.Port)];

            foreach (var (port, beginning) in ports.SelectMany(port => beginnings.Select(beginning => (port, beginning))))
            {
                using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { LingerState = new(true, 0) };
                await client.ConnectAsync(IPAddress.Loopback, port, Stop);
                await client.SendAsync(Encoding.Latin1.GetBytes(beginning), Stop);
                await server.StatusAsync();
            }

            await server.PortsAsync(page => page.Items.All(p => p.Connections == 0));
            Assert.Empty(LinesAtOrAbove(LogLevel.Error));
            Assert.All(LinesAtOrAbove(LogLevel.Warning), line => Assert.Contains("PROXY protocol", line, StringComparison.Ordinal));
            Assert.Equal(Lines.Distinct(), Lines);
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task Client_ThatSendsTheHpackIndexZero_IsOneLine()
    {
        await using var server = await StartAsync();
        using var client = await Http2Client.ConnectAsync(server.Server.ProxyAddress);

        await client.SendAsync(Http2Type.Headers, Http2Frames.EndStream | Http2Frames.EndHeaders, 1, [0x80]);

        await _log.WaitForAsync("HTTP/2 protocol error", TimeSpan.FromSeconds(60));
        Assert.Single(Lines);
    }

    private string[] LinesAtOrAbove(LogLevel level) =>
    [
        .. _log.Messages[_linesBefore..].Where(m => m.Level >= level).Select(m => m.Message)
            .Where(line => !line.Contains("heartbeat", StringComparison.Ordinal)), // Kestrel's, on a busy machine
    ];

    private async Task<TestServer> StartAsync(Action<ServerOptions>? configure = null)
    {
        var server = await TestServer.StartAsync(
            options =>
            {
                options.Proxy.RestartWait = TimeSpan.Zero;
                configure?.Invoke(options);
            },
            _log,
            new TestClock(PacedClock.Shared.GetUtcNow()));
        _linesBefore = _log.Messages.Length;
        return server;
    }

    private async Task<TestAgent> AddAgentAsync(TestServer server, EndpointProtocol protocol, Func<TunnelStream, Task> serve)
    {
        var agent = await TestAgent.ConnectAsync(server, serve: serve);
        Assert.Null(await agent.RegisterAsync("web", protocol));
        await Eventually.TrueAsync(() => Array.Exists(Lines, line => line.Contains("registered web", StringComparison.Ordinal)));
        _linesBefore = _log.Messages.Length;
        return agent;
    }
}

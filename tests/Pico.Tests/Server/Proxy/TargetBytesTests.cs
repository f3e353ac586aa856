using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Server.Observing.AccessLogs;
using Pico.Server.Proxy.Wire;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy;

/// <summary>Bytes above 0x7F in a request's target. Each character of these strings is one byte.</summary>
public sealed class TargetBytesTests
{
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

    public static TheoryData<string> Targets =>
        ["/\u0080\u00e9\u00ff",
        "/voil\u00c3\u00a0", "/?q=voil\u00c3\u00a0", "/search?q=caf\u00c3\u00a9", "/caf\u00c3\u00a9/%41", "/latin1?\u0080\u0085=\u00a0\u00e9\u00ff"];

    [Theory]
    [MemberData(nameof(Targets))]
    public async Task Target_OnTheLeanPath_ArrivesUnchangedAndIsLogged(string target)
    {
        using var observed = Observed.Create(o => o.Query = AccessLogQuery.Full, ActivitySamplingResult.AllDataAndRecorded);
        var seen = "";
        await using (var harness = await Http1Harness.StartAsync(Answer, observer: observed.Observer))
        {
            var answer = await harness.ExchangeAsync($"GET {target} HTTP/1.1\r\nHost: orders.test\r\nConnection: close\r\n\r\n");
            Assert.StartsWith("HTTP/1.1 200 ", answer, StringComparison.Ordinal);
        }

        Assert.StartsWith($"GET {target} HTTP/1.1\r\n", seen, StringComparison.Ordinal);
        Assert.Equal(JsonValueKind.String, Assert.Single(observed.Entries()).GetProperty("path").ValueKind);

        string Answer(string head)
        {
            seen = head;
            return Ok;
        }
    }

    [Theory]
    [MemberData(nameof(Targets))]
    public async Task Target_FromHttp2ToHttp11_ArrivesUnchanged(string target)
    {
        var seen = "";
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("orders", EndpointProtocol.Http, ProxyTestServer.Script(Ok, head => seen = head));

        Assert.Equal("200", await AskAsync(server, target));
        Assert.StartsWith($"GET {target} HTTP/1.1\r\n", seen, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/caf\u00c3\u00a9?q=\u00c3\u00a0", "/caf%C3%A9?q=\u00c3\u00a0")]
    [InlineData("/\u00ff/../b", "/%FF/../b")]
    public async Task Target_FromHttp2_WhosePathKestrelWouldRefuse_ArrivesWithThePathEncoded(string target, string expected)
    {
        var seen = "";
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("orders", EndpointProtocol.Http, ProxyTestServer.Script(Ok, head => seen = head));

        Assert.Equal("200", await AskAsync(server, target));
        Assert.StartsWith($"GET {expected} HTTP/1.1\r\n", seen, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Target_ToAnHttp2Service_ArrivesPercentEncoded()
    {
        var seen = "";
        await using var service = await Fixtures.Proxy.TestService.StartAsync(HttpProtocols.Http2, context =>
        {
            seen = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
            return context.Response.WriteAsync("ok");
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("orders", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));

        Assert.Equal("200", await AskAsync(server, "/caf\u00c3\u00a9/%41?q=\u00c3\u00a9"));
        Assert.Equal("/caf%C3%A9/%41?q=%C3%A9", seen);
    }

    [Fact]
    public async Task Target_ThatKestrelParsesAsHttp11_IsRefusedAsTheManualSays()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("orders", EndpointProtocol.H2C, H2cScript.Serve((service, id) => service.HeadAsync(id, isLast: true, (":status", "204"))));

        var answer = await server.AskAsync("GET /?q=caf\u00c3\u00a9 HTTP/1.1\r\nHost: orders.test\r\nConnection: close\r\n\r\n");

        Assert.StartsWith("HTTP/1.1 400 ", answer, StringComparison.Ordinal);
    }

    [Fact]
    public void Target_WithEachByte_IsRefusedOnlyForControlsSpaceAndFragment()
    {
        var refused = Enumerable.Range(0, 256).Where(value => !RequestTarget.TryParse([(byte)'/', (byte)value], isOptions: false, out _));

        Assert.Equal([.. Enumerable.Range(0, ' ' + 1), '#', 0x7F], refused);
        Assert.False(RequestTarget.TryParse(Encoding.UTF8.GetBytes("http://caf\u00e9.test/"), isOptions: false, out _));
    }

    private static async Task<string> AskAsync(ProxyTestServer server, string target)
    {
        using var client = await Http2Client.ConnectAsync(new(IPAddress.Loopback, server.Url.Port));
        await client.SendHeadAsync(1, [(":method", "GET"), (":scheme", "http"), (":authority", "orders.test"), (":path", target)], endStream: true);
        return await client.OutcomeAsync(1);
    }
}

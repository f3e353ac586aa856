using System.Net;
using System.Text;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General.H2c;

/// <summary>An HTTP/2 service cannot get a request's trailers, so it never gets the end of such a request.</summary>
public sealed class RequestTrailersTests : IAsyncLifetime
{
    private const string Chunked = "Transfer-Encoding: chunked\r\n";
    private const string Announcement = "Trailer: x-sum\r\n";

    private readonly TaskCompletionSource<H2cScript> _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ProxyTestServer _server = null!;
    private volatile string? _wholeBody;

    public async ValueTask InitializeAsync()
    {
        _server = await ProxyTestServer.StartAsync();
        await _server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(
            (service, _) => Task.FromResult(_arrived.TrySetResult(service)),
            (service, id, body) =>
            {
                _wholeBody = Encoding.ASCII.GetString(body);
                return service.HeadAsync(id, isLast: true, (":status", "204"));
            }));
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory(Timeout = 120_000)]
    [InlineData(Chunked + Announcement, "4\r\nbody\r\n0\r\nx-sum: 1\r\n\r\n", 501, null)]
    [InlineData(Chunked, "4\r\nbody\r\n0\r\nx-sum: 1\r\n\r\n", 501, null)]
    [InlineData(Chunked, "4\r\nbody\r\n0\r\n\r\n", 204, "body")]
    [InlineData("Content-Length: 4\r\n" + Announcement, "body", 204, "body")]
    [InlineData(Announcement, "", 204, "")]
    public async Task Http1Request_IsRefused_OnlyIfTrailersCanOrDoFollow(string headers, string body, int status, string? received)
    {
        var response = await _server.AskAsync($"PUT / HTTP/1.1\r\nHost: rpc.example.com\r\nConnection: close\r\n{headers}\r\n{body}");

        Assert.StartsWith($"HTTP/1.1 {status} ", response, StringComparison.Ordinal);
        Assert.Equal(status == 501, response.Contains("Request trailers are not supported", StringComparison.Ordinal));
        Assert.Equal(received, _wholeBody);
    }

    [Fact(Timeout = 120_000)]
    public async Task Http2Request_ThatAnnouncesTrailers_IsRefusedBeforeItsBody()
    {
        using var client = await BeginAsync(("trailer", "x-sum"));

        Assert.Equal("501", await client.OutcomeAsync(1));
        Assert.False(_arrived.Task.IsCompleted);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Http2Request_WithLateTrailers_IsResetAtTheService_BeforeItHasItsLength(bool hasLength)
    {
        using var client = await BeginAsync(hasLength ? [("content-length", "4")] : []);
        await client.SendAsync(Http2Type.Data, 0, 1, "body"u8);
        var service = await _arrived.Task;

        await client.SendHeadAsync(1, [("x-sum", "1")], endStream: true);

        Assert.Equal("501", await client.OutcomeAsync(1));
        await Eventually.TrueAsync(() => service.Received.Any(frame => frame.Type == Http2Type.RstStream));
        Assert.Null(_wholeBody);
        Assert.False(hasLength && service.Received.Any(frame => frame.Type == Http2Type.Data));
    }

    [Fact(Timeout = 120_000)]
    public async Task Http2Request_WithTrailersAndNoData_IsRefused()
    {
        using var client = await BeginAsync();

        await client.SendHeadAsync(1, [("x-sum", "1")], endStream: true);

        Assert.Equal("501", await client.OutcomeAsync(1));
        Assert.Null(_wholeBody);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Http2Type.Data)]
    [InlineData(Http2Type.Headers)]
    public async Task Http2Request_ThatEndsLateWithAnEmptyFrame_ArrivesWhole(Http2Type last)
    {
        using var client = await BeginAsync(("content-length", "4"));
        await client.SendAsync(Http2Type.Data, 0, 1, "body"u8);
        await _arrived.Task;

        await (last == Http2Type.Data ? client.SendAsync(last, Http2Frames.EndStream, 1, []) : client.SendHeadAsync(1, [], endStream: true));

        Assert.Equal(("204", "body"), (await client.OutcomeAsync(1), _wholeBody));
    }

    private async Task<Http2Client> BeginAsync(params (string, string)[] fields)
    {
        var client = await Http2Client.ConnectAsync(new(IPAddress.Loopback, _server.Url.Port));
        (string, string)[] head = [(":method", "PUT"), (":scheme", "http"), (":authority", "rpc.example.com"), (":path", "/"), .. fields];
        await client.SendHeadAsync(1, head, endStream: false);
        return client;
    }
}

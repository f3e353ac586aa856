using System.Net;
using System.Net.WebSockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Pico.Server.Proxy.General.Uploads;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using TestService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Proxy.General;

/// <summary>A slow peer keeps its transfer, and a service that has stopped reading holds up no other endpoint of a gateway's HTTP/2 connection.</summary>
[Slow(OnlyWaits = true)]
public sealed class SlowPeerTests : IDisposable
{
    private static readonly byte[] Large = new byte[25_000_000];

    private readonly HttpClient _gateway = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };
    private readonly RecordingLogger _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _gateway.Dispose();
        _log.Dispose();
    }

    [Theory(Timeout = 300_000)]
    [InlineData(EndpointProtocol.Http, 80, false)]
    [InlineData(EndpointProtocol.H2C, 80, false)]
    [InlineData(EndpointProtocol.Http, 70, true)]
    [InlineData(EndpointProtocol.H2C, 70, true)]
    public async Task Posts_BesideStalledUploadsOfAnotherEndpoint_Pass(EndpointProtocol protocol, int count, bool areWebSockets)
    {
        await using var deaf = await TestService.StartAsync(protocol == EndpointProtocol.H2C ? HttpProtocols.Http2 : HttpProtocols.Http1, NeverReadAsync);
        await using var reading = await TestService.StartAsync(HttpProtocols.Http1, context =>
        {
            context.Features.Get<IHttpMinRequestBodyDataRateFeature>()!.MinDataRate = null;
            return context.Request.Body.CopyToAsync(Stream.Null, context.RequestAborted);
        });
        await using var server = await TestServer.StartAsync(o => o.Proxy.ConnectTimeout = TimeSpan.FromMinutes(3), _log);
        await using var busy = await AddAgentAsync(server, "busy", protocol, ProxyTestServer.To(deaf.Port));
        await using var hooks = await AddAgentAsync(server, "hooks", EndpointProtocol.Http, ProxyTestServer.To(reading.Port));

        var uploads = Enumerable.Range(0, count)
            .Select(_ => areWebSockets ? SendByWebSocketAsync(server) : PostAsync(server, "busy", Large.Length, HttpVersion.Version20)).ToArray();

        // These pass at once until the uploads have closed the window. The next one passes only if some uploads are reset.
        while (!_log.ToString().Contains("Endpoint busy: a request failed with UpstreamTimeout. An upload was reset", StringComparison.Ordinal))
        {
            Assert.Equal(HttpStatusCode.OK, await PostAsync(server, "hooks", 100_000, HttpVersion.Version20));
            await Task.Delay(TimeSpan.FromMilliseconds(100), PacedClock.Shared, Cancel);
        }

        Assert.Equal(HttpStatusCode.OK, await PostAsync(server, "hooks", Large.Length, HttpVersion.Version20));
        Assert.DoesNotContain(uploads, upload => upload.IsCompletedSuccessfully);
        _gateway.CancelPendingRequests();
    }

    [Fact(Timeout = 180_000)]
    public async Task Streams_ThatStallWithLittleUnread_StayBesideAWaitingPost()
    {
        await using var server = await TestServer.StartAsync();
        await using var busy = await AddAgentAsync(server, "busy", EndpointProtocol.Http, ReadNothingAsync);
        await using var hooks = await AddAgentAsync(server, "hooks", EndpointProtocol.Http, ReadNothingAsync);

        // This is a little more than a stream of the tunnel takes. None of these bodies has a length.
        Task[] requests = [.. Enumerable.Range(0, 4).Select(_ => SendAndPauseAsync("busy", 300_000)), SendAndPauseAsync("hooks", 1)];
        await Task.Delay(StallRules.Patience + TimeSpan.FromSeconds(4), PacedClock.Shared, Cancel);

        Assert.DoesNotContain(requests, request => request.IsCompleted);
        _gateway.CancelPendingRequests();

        static Task ReadNothingAsync(TunnelStream stream) => new TaskCompletionSource().Task;

        Task SendAndPauseAsync(string endpoint, int length) => PostAsync(server, endpoint, HttpVersion.Version20, new StreamedContent(async body =>
        {
            await body.WriteAsync(Large.AsMemory(0, length));
            await body.FlushAsync();
            await new TaskCompletionSource().Task;
        }));
    }

    [Theory(Timeout = 180_000)]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Upload_ThatItsServiceReadsSlowly_OutlastsTheIdleTimeout(string version)
    {
        const int Length = 2_000_000, PerSecond = 50_000;
        await using var server = await TestServer.StartAsync(o => o.Proxy.IdleTimeout = TimeSpan.FromSeconds(10));
        await using var agent = await AddAgentAsync(server, "web", EndpointProtocol.Http, async stream =>
        {
            await Fixtures.Server.TestService.ReadHeadAsync(stream);
            var (body, piece) = (stream.AsStream(), new byte[PerSecond]);
            for (var read = 0; read < Length; read += piece.Length)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), PacedClock.Shared);
                await body.ReadExactlyAsync(piece);
            }

            await stream.WriteAsync(Encoding.ASCII.GetBytes("HTTP/1.1 204 No Content\r\n\r\n"));
        });

        Assert.Equal(HttpStatusCode.NoContent, await PostAsync(server, "web", Length, Version.Parse(version)));
    }

    [Fact(Timeout = 180_000)]
    public async Task Upload_WhoseServiceStopsReading_EndsOneIdleTimeoutLater()
    {
        var (idleTimeout, lastReadAt) = (TimeSpan.FromSeconds(10), 0L);
        await using var server = await TestServer.StartAsync(o => o.Proxy.IdleTimeout = idleTimeout);
        await using var agent = await AddAgentAsync(server, "web", EndpointProtocol.Http, async stream =>
        {
            await Task.Delay(idleTimeout / 3, PacedClock.Shared);
            lastReadAt = PacedClock.Shared.GetTimestamp();
            await stream.AsStream().ReadExactlyAsync(new byte[70_000]);
            await new TaskCompletionSource().Task;
        });

        Assert.Equal(HttpStatusCode.GatewayTimeout, await PostAsync(server, "web", 2_000_000, HttpVersion.Version11));
        Assert.InRange(PacedClock.Shared.GetElapsedTime(lastReadAt), idleTimeout, 1.7 * idleTimeout);
    }

    [Fact(Timeout = 180_000)]
    public async Task Upload_ThatItsServiceReadsSlowlyAfterAnswering_ArrivesWhole()
    {
        const int Length = 1_600_000, PerSecond = 80_000;
        var opened = new TaskCompletionSource<TunnelStream>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = await TestServer.StartAsync();
        await using var agent = await AddAgentAsync(server, "web", EndpointProtocol.Http, stream =>
        {
            opened.SetResult(stream);
            return new TaskCompletionSource().Task;
        });

        var posting = PostAsync(server, "web", Length, HttpVersion.Version11);
        var service = await opened.Task;
        await Fixtures.Server.TestService.ReadHeadAsync(service);
        await service.WriteAsync(Encoding.ASCII.GetBytes("HTTP/1.1 204 No Content\r\n\r\n"), Cancel);
        var (body, piece) = (service.AsStream(), new byte[PerSecond]);
        for (var read = 0; read < Length; read += piece.Length)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), PacedClock.Shared, Cancel);
            await body.ReadExactlyAsync(piece, Cancel);
        }

        Assert.Equal(HttpStatusCode.NoContent, await posting);
    }

    [Fact(Timeout = 180_000)]
    public async Task Http2Connection_WhoseDownloadMayLieInABalancer_StaysAfterItsKeepAliveTime()
    {
        var idleTimeout = TimeSpan.FromSeconds(15);
        await using var server = await TestServer.StartAsync(o => (o.Proxy.KeepAliveTimeout, o.Proxy.IdleTimeout) = (idleTimeout / 3, idleTimeout));
        await using var agent = await AddAgentAsync(server, "web", EndpointProtocol.Http, Fixtures.Server.TestService.Answering(new string('x', 200_000)));
        using var balancer = await Http2Client.ConnectAsync(server.Server.ProxyAddress);
        var startedAt = PacedClock.Shared.GetTimestamp();

        await balancer.SendHeadAsync(1, [(":method", "GET"), (":scheme", "http"), (":authority", "web.test"), (":path", "/")], endStream: true);
        await balancer.SendAsync(Http2Frames.Frame(Http2Type.WindowUpdate, 0, 200_000));
        await balancer.SendAsync(Http2Frames.Frame(Http2Type.WindowUpdate, 1, 200_000));
        Assert.Equal("200", await balancer.OutcomeAsync(1));
        Assert.Equal("goaway 0", await balancer.OutcomeAsync(1));
        await balancer.SendAsync(Http2Frames.Frame(Http2Type.WindowUpdate, 0, 200_000));

        Assert.Equal("closed", await balancer.OutcomeAsync(1));
        Assert.InRange(PacedClock.Shared.GetElapsedTime(startedAt), idleTimeout, TimeSpan.MaxValue);
    }

    private static async Task NeverReadAsync(HttpContext context)
    {
        using var socket = context.WebSockets.IsWebSocketRequest ? await context.WebSockets.AcceptWebSocketAsync() : null;
        // Only the timer keeps this request alive. Kestrel holds its connections weakly, so the collector would close one whose input is full.
        await Task.Delay(TimeSpan.FromHours(1), PacedClock.Shared, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static async Task<TestAgent> AddAgentAsync(TestServer server, string endpoint, EndpointProtocol protocol, Func<TunnelStream, Task> serve)
    {
        var agent = await TestAgent.ConnectAsync(server, serve: serve);
        Assert.Null(await agent.RegisterAsync(endpoint, protocol));
        return agent;
    }

    private Task<HttpStatusCode> PostAsync(TestServer server, string endpoint, int length, Version version) =>
        PostAsync(server, endpoint, version, new StreamedContent(async body =>
        {
            // A gateway sends a request's head at once. HttpClient would keep it until the body has a window.
            await body.FlushAsync();
            await body.WriteAsync(Large.AsMemory(0, length));
        })
        { Headers = { ContentLength = length } });

    private async Task<HttpStatusCode> PostAsync(TestServer server, string endpoint, Version version, HttpContent content)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{server.Server.ProxyAddress}/")
        {
            Headers = { { "x-pico-endpoint", endpoint } },
            Content = content,
            Version = version,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        using var response = await _gateway.SendAsync(request, Cancel);
        return response.StatusCode;
    }

    private async Task SendByWebSocketAsync(TestServer server)
    {
        using var socket = new ClientWebSocket { Options = { HttpVersion = HttpVersion.Version20, HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact } };
        socket.Options.SetRequestHeader("x-pico-endpoint", "busy");
        await socket.ConnectAsync(new($"ws://{server.Server.ProxyAddress}/"), _gateway, Cancel);
        while (true)
            await socket.SendAsync(Large.AsMemory(0, 100_000), WebSocketMessageType.Binary, endOfMessage: true, Cancel);
    }
}

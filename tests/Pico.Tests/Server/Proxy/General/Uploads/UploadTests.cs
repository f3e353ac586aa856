using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Server.Proxy;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using TestService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Proxy.General.Uploads;

/// <summary>Uploads that the service answers early, or that the client breaks off, or whose answer it does not read, to services of both versions.</summary>
public sealed class UploadTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<EndpointProtocol> Protocols => [EndpointProtocol.Http, EndpointProtocol.H2C];

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task Service_ThatAnswersBeforeItHasReadAll_ClientHasTheAnswerAndTheServiceTheRest(EndpointProtocol protocol)
    {
        var received = new TaskCompletionSource<string>();
        await using var service = await StartAsync(protocol, context => AnswerFirstAsync(context, received));
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("early", protocol, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("early", HttpVersion.Version20);
        var answered = new TaskCompletionSource();
        using var content = new StreamedContent(async body =>
        {
            await body.WriteAsync("first, "u8.ToArray());
            await body.FlushAsync();
            await answered.Task.WaitAsync(Patience, PacedClock.Shared);
            await body.WriteAsync("second"u8.ToArray());
        });
        using var request = new HttpRequestMessage(HttpMethod.Post, "/") { Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact, Content = content };

        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel);
        var answer = await response.Content.ReadAsStringAsync(Cancel);
        answered.SetResult();

        Assert.Equal("accepted", answer);
        Assert.Equal("first, second", await received.Task.WaitAsync(Patience, PacedClock.Shared, Cancel));
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task Service_ThatAnswersBeforeItHasReadAll_OverHttp11Too(EndpointProtocol protocol)
    {
        var received = new TaskCompletionSource<string>();
        await using var service = await StartAsync(protocol, context => AnswerFirstAsync(context, received));
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("early", protocol, ProxyTestServer.To(service.Port));
        using var client = await BeginAsync(server, "early");

        var answer = "";
        var buffer = new byte[1024];
        while (!answer.EndsWith("accepted", StringComparison.Ordinal))
            answer += Encoding.ASCII.GetString(buffer, 0, await client.GetStream().ReadAsync(buffer, Cancel).AsTask().WaitAsync(Patience, PacedClock.Shared, Cancel));
        await client.GetStream().WriteAsync("second"u8.ToArray(), Cancel);

        Assert.Equal("first, second", await received.Task.WaitAsync(Patience, PacedClock.Shared, Cancel));
    }

    [Fact]
    public async Task Service_ThatAnswersEarlyAndReadsNoMore_AnswerReachesAClientThatSendsEverythingFirst()
    {
        const int Length = 20_000_000;
        var time = new TestClock();
        using var observed = Observed.Create();
        await using (var server = await ProxyTestServer.StartAsync(observer: observed.Observer, time: time))
        {
            var tunnel = await server.AddAsync(
                "early", EndpointProtocol.Http, ProxyTestServer.Script("HTTP/1.1 413 Content Too Large\r\nContent-Length: 0\r\n\r\n"));

            var asking = server.AskAsync($"POST / HTTP/1.1\r\nHost: early.example.com\r\nConnection: close\r\nContent-Length: {Length}\r\n\r\n{new string('x', Length)}");
            // While the node still waits for the client's bytes, its looks find no standstill, and would use up the time.
            await Eventually.TrueAsync(() => tunnel.Server.WindowWaits > 0);
            await time.RunUntilAsync(Task.WhenAny(asking, Task.Delay(TimeSpan.FromSeconds(25), time, Cancel)), speed: 10);

            Assert.StartsWith("HTTP/1.1 413 ", await asking, StringComparison.Ordinal);
        }

        // Pico has read all of it; what is left to Kestrel has a few seconds, and then the connection is reset.
        Assert.Equal(Length, Assert.Single(observed.Entries()).GetProperty("bytesIn").GetInt64());
    }

    [Theory]
    [InlineData(EndpointProtocol.Http, true)]
    [InlineData(EndpointProtocol.Http, false)]
    [InlineData(EndpointProtocol.H2C, true)]
    [InlineData(EndpointProtocol.H2C, false)]
    public async Task Client_ThatLeavesInTheMiddle_IsLoggedAsGone(EndpointProtocol protocol, bool resets)
    {
        var begun = new TaskCompletionSource();
        var ended = new TaskCompletionSource();
        await using var service = await StartAsync(protocol, async context =>
        {
            begun.SetResult();
            await context.Request.Body.CopyToAsync(Stream.Null).ContinueWith(_ => ended.SetResult(), TaskScheduler.Default);
        });
        using var observed = Observed.Create();
        await using (var server = await ProxyTestServer.StartAsync(observer: observed.Observer))
        {
            await server.AddAsync("orders", protocol, ProxyTestServer.To(service.Port));
            using (var client = await BeginAsync(server, "orders"))
            {
                await begun.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);
                client.LingerState = new LingerOption(resets, 0);
            }

            await ended.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);
            await observed.WhenLoggedAsync();
        }

        Assert.Equal("client_gone", Assert.Single(observed.Entries()).GetProperty("error").GetString());
    }

    // On the real clock: nothing tells when all buffers on the way are full.
    [Theory]
    [Slow(OnlyWaits = true)]
    [MemberData(nameof(Protocols))]
    public async Task Client_ThatDoesNotReadItsResponse_IsLoggedAsGone(EndpointProtocol protocol)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var service = await StartAsync(protocol, async context =>
        {
            using var aborted = context.RequestAborted.Register(ended.SetResult);
            asked.SetResult();
            while (!context.RequestAborted.IsCancellationRequested)
                await context.Response.Body.WriteAsync(new byte[64 * 1024], context.RequestAborted);
        });
        using var observed = Observed.Create();
        await using (var server = await ProxyTestServer.StartAsync(new ProxyOptions { IdleTimeout = TimeSpan.FromSeconds(8) }, observed.Observer))
        {
            await server.AddAsync("orders", protocol, ProxyTestServer.To(service.Port));
            using var client = await BeginAsync(server, "orders");
            await client.GetStream().WriteAsync("second"u8.ToArray(), Cancel);
            await asked.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);

            await ended.Task.WaitAsync(TimeSpan.FromMinutes(2), PacedClock.Shared, Cancel);
            await observed.WhenLoggedAsync();
        }

        Assert.Equal("client_gone", Assert.Single(observed.Entries()).GetProperty("error").GetString());
    }

    private static Task<TestService> StartAsync(EndpointProtocol protocol, RequestDelegate handler) =>
        TestService.StartAsync(protocol == EndpointProtocol.Http ? HttpProtocols.Http1 : HttpProtocols.Http2, handler);

    private static async Task AnswerFirstAsync(HttpContext context, TaskCompletionSource<string> received)
    {
        context.Response.ContentLength = "accepted".Length;
        await context.Response.WriteAsync("accepted");
        await context.Response.CompleteAsync();
        received.SetResult(await new StreamReader(context.Request.Body).ReadToEndAsync());
    }

    /// <summary>Begins an upload of <c>first, second</c> over HTTP/1.1 and sends its first half.</summary>
    private static async Task<TcpClient> BeginAsync(ProxyTestServer server, string endpoint)
    {
        var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, server.Url.Port, Cancel);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"POST / HTTP/1.1\r\nHost: {endpoint}.example.com\r\nContent-Length: 13\r\n\r\nfirst, "), Cancel);
        return client;
    }
}

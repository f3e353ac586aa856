using System.Net;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using RecordingLogger = Pico.Tests.Fixtures.Agent.RecordingLogger;
using TestService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Proxy.General.H2c;

/// <summary>What clients are told, and what the log says, when HTTP/2 services answer early, refuse or fail.</summary>
public sealed class H2cFaultTests
{
    private const string EarlyAnswer = "too much, thank you";

    /// <summary>More than a service takes unread, and more than is kept to be sent again.</summary>
    private const int LargeBody = 4 * 1024 * 1024;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<string> Versions => ["1.1", "2.0"];

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Service_ThatAnswersAnUploadEarlyAndStopsIt_ItsAnswerArrivesWhole(string version)
    {
        using var observed = Observed.Create();
        await using (var server = await ProxyTestServer.StartAsync(observer: observed.Observer))
        {
            await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(async (service, id) =>
            {
                await service.HeadAsync(id, isLast: false, (":status", "413"));
                await service.BodyAsync(id, EarlyAnswer, isLast: true);
                await service.ResetAsync(id, H2cScript.NoError);
            }));
            using var client = server.CreateClient("rpc", new Version(version));

            for (var i = 0; i < 10; i++)
            {
                using var response = await client.PostAsync("/", new ByteArrayContent(new byte[LargeBody]), Cancel);

                Assert.Equal((HttpStatusCode.RequestEntityTooLarge, EarlyAnswer), (response.StatusCode, await response.Content.ReadAsStringAsync(Cancel)));
            }

            await observed.WhenLoggedAsync(10);
        }

        Assert.Equal(Enumerable.Repeat("", 10), ErrorsIn(observed));
    }

    [Theory]
    [InlineData("1.1", "")]
    [InlineData("1.1", "the body")]
    [InlineData("2.0", "")]
    [InlineData("2.0", "the body")]
    public async Task Request_ThatTheServiceRefuses_IsSentAgainWhole(string version, string body)
    {
        var refused = 0;
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(ended: async (service, id, received) =>
        {
            if (Interlocked.Increment(ref refused) <= 2)
            {
                await service.ResetAsync(id, H2cScript.RefusedStream);
                return;
            }

            await service.HeadAsync(id, isLast: false, (":status", "200"));
            await service.BodyAsync(id, $"got '{Encoding.ASCII.GetString(received)}'", isLast: true);
        }));
        using var client = server.CreateClient("rpc", new Version(version));

        using var response = body.Length == 0 ? await client.GetAsync("/", Cancel) : await client.PostAsync("/", new StringContent(body), Cancel);

        Assert.Equal($"got '{body}'", await response.Content.ReadAsStringAsync(Cancel));
    }

    [Fact]
    public async Task Request_RefusedWhileItsBodyIsStillComing_IsSentAgainWhole()
    {
        var refused = new TaskCompletionSource();
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(
            async (service, id) =>
            {
                if (id > 1)
                    refused.TrySetResult();
                else
                    await service.ResetAsync(id, H2cScript.RefusedStream);
            },
            async (service, id, received) =>
            {
                await service.HeadAsync(id, isLast: false, (":status", "200"));
                await service.BodyAsync(id, Encoding.ASCII.GetString(received), isLast: true);
            }));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);
        using var request = Streamed(HttpMethod.Post, async body =>
        {
            await body.WriteAsync("first, "u8.ToArray());
            await body.FlushAsync();
            await refused.Task.WaitAsync(Patience, PacedClock.Shared);
            await body.WriteAsync("second"u8.ToArray());
        });

        using var response = await client.SendAsync(request, Cancel);

        Assert.Equal("first, second", await response.Content.ReadAsStringAsync(Cancel));
    }

    [Fact]
    public async Task Request_ThatOneUpstreamRefuses_IsSentToAnother()
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, context => context.Request.Body.CopyToAsync(context.Response.Body));
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(ended: (refusing, id, _) => refusing.ResetAsync(id, H2cScript.RefusedStream)));
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        for (var i = 0; i < 4; i++)
        {
            using var response = await client.PostAsync("/", new StringContent("body"), Cancel);
            Assert.Equal("body", await response.Content.ReadAsStringAsync(Cancel));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(LargeBody)]
    public async Task Request_ThatEverybodyRefuses_IsRefusedTowardsTheClient(int length)
    {
        using var observed = Observed.Create();
        await using (var server = await ProxyTestServer.StartAsync(observer: observed.Observer))
        {
            await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve((service, id) => service.ResetAsync(id, H2cScript.RefusedStream)));
            using var client = server.CreateClient("rpc", HttpVersion.Version20);
            using var old = server.CreateClient("rpc", HttpVersion.Version11);

            var failure = await Assert.ThrowsAsync<HttpRequestException>(() => client.PostAsync("/", new ByteArrayContent(new byte[length]), Cancel));
            using var response = await old.PostAsync("/", new ByteArrayContent(new byte[length]), Cancel);

            Assert.Equal(H2cScript.RefusedStream, CodeIn(failure));
            Assert.Equal((HttpStatusCode.ServiceUnavailable, "overloaded"), (response.StatusCode, Assert.Single(response.Headers.GetValues("x-pico-error"))));
            Assert.NotNull(response.Headers.RetryAfter);
        }

        Assert.All(ErrorsIn(observed), error => Assert.Equal("overloaded", error));
    }

    [Theory]
    [InlineData("dies")]
    [InlineData("cancels")]
    public async Task Service_ThatFailsInTheMiddleOfACall_ClientIsToldOfAnError(string how)
    {
        using var observed = Observed.Create();
        await using (var server = await ProxyTestServer.StartAsync(observer: observed.Observer))
        {
            await server.AddAsync("rpc", EndpointProtocol.H2C, stream => H2cScript.Serve(async (service, id) =>
            {
                await service.HeadAsync(id, isLast: false, (":status", "200"), ("content-type", "application/grpc"));
                await service.BodyAsync(id, "half", isLast: false);
                if (how == "dies")
                    stream.Abort(StreamError.ServiceReset);
                else
                    await service.ResetAsync(id, H2cScript.Cancel);
            })(stream));
            using var client = server.CreateClient("rpc", HttpVersion.Version20);

            var failure = await Assert.ThrowsAnyAsync<HttpRequestException>(() => client.GetStringAsync("/", Cancel));

            Assert.Equal(H2cScript.InternalError, CodeIn(failure));
            await observed.WhenLoggedAsync();
        }

        Assert.Equal(["upstream_unreachable"], ErrorsIn(observed));
    }

    [Theory]
    [InlineData(false, H2cScript.Cancel, "upstream_unreachable", "The service reset the request (RST_STREAM with CANCEL).")]
    [InlineData(false, 99, "upstream_unreachable", "The service reset the request (RST_STREAM with error code 99).")]
    [InlineData(false, int.MinValue, "upstream_unreachable", "The service reset the request (RST_STREAM with error code 2147483648).")]
    [InlineData(true, -1, "upstream_unreachable", "The service closed the connection (GOAWAY with error code 4294967295).")]
    [InlineData(true, H2cScript.EnhanceYourCalm, "upstream_unreachable", "The service closed the connection (GOAWAY with ENHANCE_YOUR_CALM).")]
    [InlineData(true, H2cScript.ProtocolError, "upstream_protocol_error", "PROTOCOL_ERROR")]
    public async Task Service_ThatGivesUpBeforeItsAnswer_IsReportedWithItsCode(bool closes, int code, string error, string detail)
    {
        var (log, received) = (new RecordingLogger(), 0);
        await using var server = await ProxyTestServer.StartAsync(log: log);
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve((service, id) =>
        {
            Interlocked.Increment(ref received);
            return closes ? service.GoAwayAsync(id, code) : service.ResetAsync(id, code);
        }));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        using var response = await client.GetAsync("/", Cancel);

        Assert.Equal((HttpStatusCode.BadGateway, error), (response.StatusCode, Assert.Single(response.Headers.GetValues("x-pico-error"))));
        await log.WaitForAsync(detail, Patience);
        Assert.Equal(1, received);
    }

    [Theory]
    [InlineData(true, HttpStatusCode.BadGateway, 1)]
    [InlineData(false, HttpStatusCode.OK, 2)]
    public async Task Call_AfterGoAwayWithRefusedStream_IsRepeatedOnlyIfItWasNotProcessed(bool isProcessed, HttpStatusCode status, int arrivals)
    {
        var received = 0;
        await using var server = await ProxyTestServer.StartAsync();
        var serve = H2cScript.Serve(ended: (service, id, _) => Interlocked.Increment(ref received) == 1
            ? service.GoAwayAsync(isProcessed ? id : 0, H2cScript.RefusedStream)
            : service.HeadAsync(id, isLast: true, (":status", "200")));
        await server.AddAsync("rpc", EndpointProtocol.H2C, serve);
        await server.AddAsync("rpc", EndpointProtocol.H2C, serve);
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        using var response = await client.PostAsync("/", new StringContent("pay"), Cancel);

        Assert.Equal((status, arrivals), (response.StatusCode, received));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task EventStream_ThatTheServiceResets_Gets502_SoThatNoGatewayBlamesTheServer(string version)
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve((service, id) => service.ResetAsync(id, H2cScript.InternalError)));
        using var client = server.CreateClient("rpc", new Version(version));
        client.DefaultRequestHeaders.Add("Accept", "text/event-stream");

        using var response = await client.GetAsync("/", Cancel);

        Assert.Equal(HttpStatusCode.BadGateway, response.StatusCode);
    }

    [Theory]
    [InlineData("1.1", "9")]
    [InlineData("1.1", "3")]
    [InlineData("2.0", "9")]
    [InlineData("2.0", "3")]
    public async Task ContentLength_ThatIsWrong_IsTheServicesFault(string version, string length)
    {
        using var observed = Observed.Create();
        await using (var server = await ProxyTestServer.StartAsync(observer: observed.Observer))
        {
            await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(async (service, id) =>
            {
                await service.HeadAsync(id, isLast: false, (":status", "200"), ("content-length", length));
                await service.BodyAsync(id, "12345", isLast: true);
            }));
            using var client = server.CreateClient("rpc", new Version(version));

            await Assert.ThrowsAnyAsync<HttpRequestException>(() => client.GetStringAsync("/", Cancel));
            await observed.WhenLoggedAsync();
        }

        Assert.Equal(["upstream_protocol_error"], ErrorsIn(observed));
    }

    [Theory]
    [InlineData(60_000, 200)]
    [InlineData(70_000, 502)]
    [InlineData(500_000, 502)]
    public async Task ResponseHead_OfAnySize_LeavesOtherCallsAlone(int size, int status)
    {
        using var observed = Observed.Create();
        await using (var server = await ProxyTestServer.StartAsync(observer: observed.Observer))
        {
            var other = 0;
            await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(async (service, id) =>
            {
                if (other == 0)
                {
                    other = id;
                    await service.HeadAsync(id, isLast: false, (":status", "200"));
                    return;
                }

                await service.HeadAsync(id, isLast: true, (":status", "200"), ("x-large", new('x', size)));
                await service.BodyAsync(other, "still here", isLast: true);
            }));
            using var client = server.CreateClient("rpc", HttpVersion.Version20);
            using var large = server.CreateClient("rpc", HttpVersion.Version11);
            // Another client's request joins only an RPC's connection.
            using var rpc = new HttpRequestMessage(HttpMethod.Post, "/")
            {
                Content = new ByteArrayContent([]) { Headers = { ContentType = new("application/connect+json") } },
                Version = client.DefaultRequestVersion,
                VersionPolicy = client.DefaultVersionPolicy,
            };
            using var longer = await client.SendAsync(rpc, HttpCompletionOption.ResponseHeadersRead, Cancel);

            // HttpClient itself takes no more than 64 KiB.
            using var response = await large.GetAsync("/", Cancel);

            Assert.Equal(status, (int)response.StatusCode);
            Assert.Equal("still here", await longer.Content.ReadAsStringAsync(Cancel));
            await observed.WhenLoggedAsync(2);
        }

        Assert.Equal(status == 200 ? ["", ""] : ["", "upstream_protocol_error"], ErrorsIn(observed).Order());
    }

    [Theory]
    [InlineData(null)]
    [InlineData(9)]
    public async Task ResponseTrailers_ForAClientOfHttp11_Pass(int? length)
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, async context =>
        {
            context.Response.DeclareTrailer("x-sum");
            context.Response.ContentLength = length;
            await context.Response.WriteAsync("all ");
            await context.Response.Body.FlushAsync();
            await context.Response.WriteAsync("of it");
            context.Response.AppendTrailer("x-sum", "42");
            context.Response.AppendTrailer("x-te", context.Request.Headers.TE);
            context.Response.AppendTrailer("x-pico-error", "forged");
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version11);
        client.DefaultRequestHeaders.Add("TE", "trailers");
        client.DefaultRequestHeaders.Add("Connection", "TE");

        for (var i = 0; i < 2; i++) // the first leaves the connection in order
        {
            using var response = await client.GetAsync("/", Cancel);

            Assert.Equal("all of it", await response.Content.ReadAsStringAsync(Cancel));
            Assert.Equal(["x-sum: 42", "x-te: trailers"], response.TrailingHeaders.Select(field => $"{field.Key}: {string.Join(',', field.Value)}"));
        }
    }

    [Theory]
    [InlineData("application/grpc", false, true)]
    [InlineData("application/grpc+proto", false, true)]
    [InlineData("application/grpc", true, false)]
    [InlineData("application/grpc-web+proto", false, false)]
    [InlineData("text/plain", false, false)]
    public async Task Response_WhoseConnectionIsLost_GetsAStatusOnlyIfGrpcAllowsIt(string type, bool hasLength, bool getsStatus)
    {
        await using var server = await ProxyTestServer.StartAsync();
        var tunnel = await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(ended: (service, id, _) =>
            service.HeadAsync(id, isLast: false, (":status", "200"), ("content-type", type), (hasLength ? "content-length" : "x-length", "10"))));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);
        using var request = Streamed(HttpMethod.Post, _ => Task.CompletedTask);
        request.Content!.Headers.ContentType = new(type);
        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel);

        await tunnel.Client.DisposeAsync();

        var failure = await Record.ExceptionAsync(() => response.Content.ReadAsStringAsync(Cancel));
        if (getsStatus)
            Assert.Equal(["14"], response.TrailingHeaders.GetValues("grpc-status"));
        else
            Assert.Equal(H2cScript.InternalError, CodeIn(failure));
    }

    [Fact]
    public async Task WebSocket_ToAServiceWithoutExtendedConnect_IsAdvisedASecondEndpoint()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve());
        using var client = server.CreateClient("rpc", HttpVersion.Version11);
        client.DefaultRequestHeaders.Add("Connection", "Upgrade");
        client.DefaultRequestHeaders.Add("Upgrade", "websocket");
        client.DefaultRequestHeaders.Add("Sec-WebSocket-Version", "13");
        client.DefaultRequestHeaders.Add("Sec-WebSocket-Key", "AQIDBAUGBwgJCgsMDQ4PEA==");

        using var response = await client.GetAsync("/", Cancel);

        Assert.Equal(HttpStatusCode.BadGateway, response.StatusCode);
        Assert.Contains("add a second endpoint", await response.Content.ReadAsStringAsync(Cancel), StringComparison.Ordinal);
    }

    private static HttpRequestMessage Streamed(HttpMethod method, Func<Stream, Task> write) =>
        new(method, "/") { Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact, Content = new StreamedContent(write) };

    private static long? CodeIn(Exception? exception)
    {
        while (exception is not (null or HttpProtocolException))
            exception = exception.InnerException;
        return (exception as HttpProtocolException)?.ErrorCode;
    }

    private static IEnumerable<string> ErrorsIn(Observed observed) =>
        observed.Entries().Select(entry => entry.TryGetProperty("error", out var error) ? error.GetString() ?? "" : "");
}

using System.IO.Pipelines;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Server.Proxy;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using TestService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Proxy.General.H2c;

/// <summary>Clients → HTTP/2 services (Kestrel, prior knowledge) behind tunnels.</summary>
public sealed class H2cForwarderTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<string> Versions => ["1.1", "2.0"];

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Request_TargetHostAndTrailAreFaithful(string version)
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, context =>
        {
            context.Response.Headers["x-pico-error"] = "forged";
            return context.Response.WriteAsync(string.Join('\n',
                context.Request.Protocol, context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget, context.Request.Host.Value,
                context.Request.Headers["X-Forwarded-For"], context.Request.Headers["Forwarded"], context.Request.Headers["X-Hop"]));
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", new Version(version));
        client.DefaultRequestHeaders.Add("X-Forwarded-For", "6.6.6.6");
        if (version == "1.1")
            client.DefaultRequestHeaders.Add("Connection", "x-hop");
        client.DefaultRequestHeaders.Add("X-Hop", version == "1.1" ? "1" : "");
        var target = new Uri(server.Url + "a%2Fb/../c/%7Ex?q=%41", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });

        using var response = await client.GetAsync(target, Cancel);

        Assert.Equal(
            ["HTTP/2", "/a%2Fb/../c/%7Ex?q=%41", "rpc.example.com", "127.0.0.1", "for=127.0.0.1;host=rpc.example.com;proto=http", ""],
            (await response.Content.ReadAsStringAsync(Cancel)).Split('\n'));
        Assert.False(response.Headers.Contains("x-pico-error"));
    }

    [Fact]
    public async Task Fields_ThatAreNoMatterOfOneHop_PassBothWays()
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, async context =>
        {
            await context.Request.Body.CopyToAsync(Stream.Null);
            context.Response.Headers.AltSvc = "h3=\":443\"";
            await context.Response.WriteAsync(string.Join('|', context.Request.Headers.UpgradeInsecureRequests, context.Request.Headers.ProxyAuthorization, context.Request.Headers.Expect));
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version11);
        using var request = new HttpRequestMessage(HttpMethod.Post, "/") { Content = new StringContent("x") };
        request.Headers.Add("Upgrade-Insecure-Requests", "1");
        request.Headers.Add("Proxy-Authorization", "Basic YTpi");
        request.Headers.ExpectContinue = true;

        using var response = await client.SendAsync(request, Cancel);

        Assert.Equal("1|Basic YTpi|", await response.Content.ReadAsStringAsync(Cancel));
        Assert.Equal("h3=\":443\"", Assert.Single(response.Headers.GetValues("Alt-Svc")));
    }

    [Fact]
    public async Task Call_BothWaysAtOnce_EndsWithItsTrailers()
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, async context =>
        {
            context.Response.ContentType = "application/grpc";
            await context.Response.BodyWriter.FlushAsync();
            await context.Request.Body.CopyToAsync(context.Response.Body);
            context.Response.AppendTrailer("grpc-status", "5");
            context.Response.AppendTrailer("grpc-message", context.Request.Headers.TE.ToString());
        });
        var time = new TestClock();
        await using var server = await ProxyTestServer.StartAsync(
            new ProxyOptions { IdleTimeout = TimeSpan.FromMilliseconds(200), ResponseHeadTimeout = TimeSpan.FromMilliseconds(200) }, time: time);
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);
        var first = new TaskCompletionSource();
        var answered = new TaskCompletionSource();
        using var content = new StreamedContent(async body =>
        {
            // The answer's head comes before anything was said.
            await body.FlushAsync();
            await answered.Task.WaitAsync(Patience, PacedClock.Shared);
            await body.WriteAsync("ping"u8.ToArray());
            await body.FlushAsync();
            await first.Task.WaitAsync(Patience, PacedClock.Shared);
            // Longer than any HTTP time-out: a call that is silent is not dead.
            time.Advance(TimeSpan.FromMilliseconds(600));
            await body.WriteAsync("pong"u8.ToArray());
        });
        content.Headers.Add("Content-Type", "application/grpc");
        using var request = new HttpRequestMessage(HttpMethod.Post, "/s/m")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = content,
        };
        request.Headers.TE.ParseAdd("trailers");

        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel);
        answered.SetResult();
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        var stream = await response.Content.ReadAsStreamAsync(Cancel);
        var piece = new byte[4];
        await stream.ReadExactlyAsync(piece, Cancel);
        first.SetResult();

        Assert.Equal("ping", Encoding.ASCII.GetString(piece));
        Assert.Equal("pong", await new StreamReader(stream).ReadToEndAsync(Cancel));
        Assert.Equal("5", Assert.Single(response.TrailingHeaders.GetValues("grpc-status")));
        Assert.Equal("trailers", Assert.Single(response.TrailingHeaders.GetValues("grpc-message")));
    }

    [Theory]
    [InlineData("application/grpc", 1)]
    [InlineData("application/json", 7)]
    public async Task Calls_100AtOnce_ShareOneConnection_OnlyIfTheyAreRpcs(string type, int connections)
    {
        var waiting = 0;
        var all = new TaskCompletionSource();
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, async context =>
        {
            if (Interlocked.Increment(ref waiting) == 100)
                all.SetResult();
            await all.Task;
            await context.Response.WriteAsync("ok");
        });
        await using var server = await ProxyTestServer.StartAsync();
        var streams = 0;
        await server.AddAsync("rpc", EndpointProtocol.H2C, stream =>
        {
            Interlocked.Increment(ref streams);
            return ProxyTestServer.To(service.Port)(stream);
        });
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        var answers = await Task.WhenAll(Enumerable.Range(0, 100).Select(CallAsync));

        Assert.All(answers, answer => Assert.Equal("ok", answer));
        Assert.InRange(streams, connections, 2 * connections); // in a burst, .NET's client can open a spare one

        async Task<string> CallAsync(int number)
        {
            using var response = await client.PostAsync($"/{number}", new ByteArrayContent([]) { Headers = { ContentType = new(type) } }, Cancel);
            return await response.Content.ReadAsStringAsync(Cancel);
        }
    }

    [Fact]
    public async Task Client_ThatCancels_CancelsTheCall()
    {
        var arrived = new TaskCompletionSource();
        var cancelled = new TaskCompletionSource();
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, async context =>
        {
            context.RequestAborted.Register(cancelled.SetResult);
            arrived.SetResult();
            await cancelled.Task;
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);
        using var leaving = new CancellationTokenSource();
        var call = client.GetAsync("/", leaving.Token);
        await arrived.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);

        await leaving.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        await cancelled.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);
    }

    [Fact]
    public async Task Client_ThatLeavesInTheMiddleOfAResponse_EndsIt()
    {
        var cancelled = new TaskCompletionSource();
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, async context =>
        {
            context.RequestAborted.Register(cancelled.SetResult);
            await context.Response.WriteAsync("first", Cancel);
            await context.Response.Body.FlushAsync(Cancel);
            await cancelled.Task;
        });
        using var observed = Observed.Create();
        await using (var server = await ProxyTestServer.StartAsync(observer: observed.Observer))
        {
            await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
            using var client = server.CreateClient("rpc", HttpVersion.Version20);

            using (var response = await client.GetAsync("/", HttpCompletionOption.ResponseHeadersRead, Cancel))
                Assert.Equal(5, await (await response.Content.ReadAsStreamAsync(Cancel)).ReadAsync(new byte[5], Cancel));

            await cancelled.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);
            await observed.WhenLoggedAsync();
        }

        Assert.Equal("client_gone", Assert.Single(observed.Entries()).GetProperty("error").GetString());
    }

    [Fact]
    public async Task Body_WhosePiecesAreAnsweredOneByOne_IsNotGathered()
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, async context =>
        {
            await context.Response.BodyWriter.FlushAsync();
            await context.Request.Body.CopyToAsync(context.Response.Body);
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);
        var answers = new SemaphoreSlim(0);
        using var content = new StreamedContent(async body =>
        {
            for (var i = 0; i < 3; i++)
            {
                await body.WriteAsync("ping"u8.ToArray());
                await body.FlushAsync();
                Assert.True(await answers.WaitAsync(PacedClock.RealPatience));
            }
        });
        using var request = new HttpRequestMessage(HttpMethod.Post, "/") { Version = client.DefaultRequestVersion, VersionPolicy = client.DefaultVersionPolicy, Content = content };

        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel);
        var stream = await response.Content.ReadAsStreamAsync(Cancel);
        for (var i = 0; i < 3; i++)
        {
            await stream.ReadExactlyAsync(new byte[4], Cancel).AsTask().WaitAsync(Patience, PacedClock.Shared, Cancel);
            answers.Release();
        }
    }

    [Fact]
    public async Task Upstream_ThatRefuses_AnotherIsTried()
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, context => context.Request.Body.CopyToAsync(context.Response.Body));
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, RefuseAsync, accept: false);
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        for (var i = 0; i < 4; i++)
        {
            using var response = await client.PostAsync("/", new StringContent("body"), Cancel);
            Assert.Equal("body", await response.Content.ReadAsStringAsync(Cancel));
        }
    }

    [Theory]
    [InlineData(StreamError.TooManyStreams, 503, false)]
    [InlineData(StreamError.ServiceUnreachable, 502, true)]
    public async Task Upstream_ThatRefuses_IsLeftOut_ButNotOneThatIsMerelyFull(StreamError error, int status, bool isEjected)
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, stream => RefuseAsync(stream, error), accept: false);
        var ejected = new List<StreamError>();
        server.Connector.Ejected += (_, why) => ejected.Add(why);
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        using var response = await client.GetAsync("/", Cancel);

        Assert.Equal(status, (int)response.StatusCode);
        Assert.Equal(isEjected ? [error] : [], ejected);
    }

    [Theory]
    [InlineData("refuses", 502, "upstream_unreachable")]
    [InlineData("http/1.1", 502, "upstream_protocol_error")]
    [InlineData("closes", 502, "upstream_unreachable")]
    [InlineData("silent", 504, "upstream_timeout")]
    public async Task Service_ThatDoesNotServe_IsAnsweredWithTheError(string how, int status, string code)
    {
        await using var server = await ProxyTestServer.StartAsync(new ProxyOptions { ResponseHeadTimeout = how == "silent" ? TimeSpan.FromMilliseconds(300) : Patience });
        Func<TunnelStream, Task> serve = how switch
        {
            "refuses" => RefuseAsync,
            "http/1.1" => AnswerInHttp11Async,
            "closes" => stream => stream.DisposeAsync().AsTask(),
            _ => _ => Task.CompletedTask,
        };
        await server.AddAsync("rpc", EndpointProtocol.H2C, serve, accept: how != "refuses");
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        using var response = await client.GetAsync("/", Cancel);

        Assert.Equal((status, code), ((int)response.StatusCode, Assert.Single(response.Headers.GetValues("x-pico-error"))));
    }

    [Theory]
    [InlineData("text/plain", 300, null)]
    [InlineData("text/plain", 20_000, 300)]
    [InlineData("application/grpc", 20_000, 300)]
    public async Task Service_ThatIsSilentBehindABody_HasTheTimeoutOfResponses(string type, int serverAllows, int? endpointAllows)
    {
        await using var server = await ProxyTestServer.StartAsync(new ProxyOptions { ResponseHeadTimeout = TimeSpan.FromMilliseconds(serverAllows) });
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(), responseTimeout: endpointAllows is { } allowed ? TimeSpan.FromMilliseconds(allowed) : null);
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        using var response = await client.PostAsync("/", new StringContent("body", Encoding.ASCII, type), Cancel).WaitAsync(Patience, PacedClock.Shared, Cancel);

        Assert.Equal("upstream_timeout", Assert.Single(response.Headers.GetValues("x-pico-error")));
    }

    [Theory(Timeout = 60_000)]
    [InlineData("application/connect+proto", true)]
    [InlineData("Application/Connect+JSON", true)]
    [InlineData("application/proto", false)]
    public async Task Response_ThatIsQuietForTenMinutes_GoesOnOnlyInAStreamOfConnect(string type, bool goesOn)
    {
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, async context =>
        {
            await context.Request.Body.CopyToAsync(Stream.Null);
            await context.Response.BodyWriter.FlushAsync();
            await resumed.Task.WaitAsync(context.RequestAborted);
            await context.Response.WriteAsync("news");
        });
        var time = new TestClock();
        await using var server = await ProxyTestServer.StartAsync(time: time);
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);
        using var request = new HttpRequestMessage(HttpMethod.Post, "/s/m")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new StringContent("body", Encoding.ASCII, type),
        };
        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel);
        var reading = response.Content.ReadAsStringAsync(Cancel);

        if (goesOn)
        {
            time.Advance(TimeSpan.FromMinutes(10));
            resumed.SetResult();
            Assert.Equal("news", await reading);
        }
        else
        {
            await Assert.ThrowsAsync<HttpRequestException>(() => time.RunUntilAsync(reading, speed: 1000));
        }
    }

    [Fact]
    public async Task Connection_ThatNamesFieldsOfAnyKind_TheyStayBehind()
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, context =>
            context.Response.WriteAsync($"language '{context.Request.Headers.ContentLanguage}', hop '{context.Request.Headers["X-Hop"]}'"));
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version11);
        using var request = new HttpRequestMessage(HttpMethod.Post, "/") { Content = new StringContent("body") };
        request.Headers.Add("Connection", "content-language, x-hop, expires");
        request.Headers.Add("X-Hop", "1");
        request.Content.Headers.ContentLanguage.Add("de");

        using var response = await client.SendAsync(request, Cancel);

        Assert.Equal("language '', hop ''", await response.Content.ReadAsStringAsync(Cancel));
    }

    [Fact]
    public async Task Response_CutInTheMiddle_IsNeverEndedAsIfComplete()
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, async context =>
        {
            await context.Response.WriteAsync("half");
            await context.Response.Body.FlushAsync();
            context.Abort();
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        await Assert.ThrowsAnyAsync<HttpRequestException>(() => client.GetStringAsync("/", Cancel));
    }

    private static async Task AnswerInHttp11Async(TunnelStream stream)
    {
        // After the request's head, which follows preface, settings and window update (58 bytes): earlier, .NET's client may say no more than that the connection ended.
        ReadResult result;
        while ((result = await stream.Input.ReadAsync()).Buffer.Length <= 58)
            stream.Input.AdvanceTo(result.Buffer.Start, result.Buffer.End);
        await stream.WriteAsync("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
    }

    private static Task RefuseAsync(TunnelStream stream) => RefuseAsync(stream, StreamError.ServiceUnreachable);

    private static Task RefuseAsync(TunnelStream stream, StreamError error)
    {
        stream.Refuse(error, "connection refused");
        return Task.CompletedTask;
    }
}

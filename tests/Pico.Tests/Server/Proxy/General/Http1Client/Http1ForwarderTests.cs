using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Server.Proxy;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General.Http1Client;

/// <summary>Clients of both versions → HTTP/1.1 services that answer word for word what the test says.</summary>
public sealed class Http1ForwarderTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Client_HalfClosedBehindItsRequest_GetsItsAnswer()
    {
        await using var server = await ProxyTestServer.StartAsync();
        var answers = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await server.AddAsync("slow", EndpointProtocol.Http, async stream =>
        {
            await ProxyTestServer.ReadHeadAsync(stream);
            await answers.Task;
            await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"u8.ToArray());
        });
        await server.AddAsync("quick", EndpointProtocol.Http, ProxyTestServer.Script("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"));
        using var waiting = new TcpClient();
        await waiting.ConnectAsync(server.Url.Host, server.Url.Port, Cancel);
        var connection = waiting.GetStream();
        await connection.WriteAsync("GET / HTTP/1.1\r\nHost: slow.example.com\r\nConnection: close\r\n\r\n"u8.ToArray(), Cancel);
        waiting.Client.Shutdown(SocketShutdown.Send);

        // The server has heard of that end before it has answered another client.
        using var other = server.CreateClient("quick", HttpVersion.Version11);
        await other.GetStringAsync(server.Url, Cancel);
        answers.SetResult();

        Assert.EndsWith("ok", await new StreamReader(connection).ReadToEndAsync(Cancel), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("garbage\r\n\r\n", 502, "upstream_protocol_error")]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nok", 502, "upstream_protocol_error")]
    [InlineData("HTTP/1.1 101 Switching\r\nUpgrade: x\r\nConnection: upgrade\r\n\r\n", 502, "upstream_protocol_error")]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Le", 502, "upstream_unreachable")]
    [InlineData("", 502, "upstream_unreachable")]
    public async Task Response_NotOne_IsAnsweredWithTheError(string response, int status, string code)
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, ProxyTestServer.Script(response, _ => { }, close: true));
        using var client = server.CreateClient("a", HttpVersion.Version20);

        using var answer = await client.GetAsync("/", Cancel);

        Assert.Equal(status, (int)answer.StatusCode);
        Assert.Equal(code, Assert.Single(answer.Headers.GetValues("x-pico-error")));
    }

    [Fact]
    public async Task Response_EndlessHead_IsRefused()
    {
        await using var server = await ProxyTestServer.StartAsync(new ProxyOptions { MaxResponseHeadSize = 4096 });
        await server.AddAsync("a", EndpointProtocol.Http, ProxyTestServer.Script("HTTP/1.1 200 OK\r\nX: " + new string('x', 5000), _ => { }));
        using var client = server.CreateClient("a", HttpVersion.Version20);

        using var answer = await client.GetAsync("/", Cancel);

        Assert.Equal("upstream_protocol_error", Assert.Single(answer.Headers.GetValues("x-pico-error")));
    }

    [Fact]
    public async Task Response_NotInTime_IsTimeout()
    {
        await using var server = await ProxyTestServer.StartAsync(new ProxyOptions { ResponseHeadTimeout = TimeSpan.FromMilliseconds(200) });
        await server.AddAsync("a", EndpointProtocol.Http, _ => Task.CompletedTask);
        using var client = server.CreateClient("a", HttpVersion.Version20);

        using var answer = await client.GetAsync("/", Cancel);

        Assert.Equal(HttpStatusCode.GatewayTimeout, answer.StatusCode);
        Assert.Equal("upstream_timeout", Assert.Single(answer.Headers.GetValues("x-pico-error")));
    }

    [Theory]
    [InlineData("nobody", 502, "no_available_upstreams")]
    [InlineData("db", 421, "protocol_mismatch")]
    [InlineData("_", 400, "invalid_endpoint")]
    public async Task Request_WithoutFittingUpstream_IsAnsweredWithTheError(string endpoint, int status, string code)
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("db", EndpointProtocol.Tcp, _ => Task.CompletedTask);
        using var client = server.CreateClient(endpoint, HttpVersion.Version20);

        using var answer = await client.GetAsync("/", Cancel);

        Assert.Equal(status, (int)answer.StatusCode);
        Assert.Equal(code, Assert.Single(answer.Headers.GetValues("x-pico-error")));
        Assert.Equal("application/problem+json", answer.Content.Headers.ContentType!.MediaType);
    }

    [Fact]
    public async Task Stream_ServesRequestAfterRequest_AndAStaleOneCostsNothing()
    {
        await using var server = await ProxyTestServer.StartAsync();
        var streams = 0;
        await server.AddAsync("a", EndpointProtocol.Http, async stream =>
        {
            var number = Interlocked.Increment(ref streams);
            for (var i = 0; i < 2; i++)
            {
                await ProxyTestServer.ReadHeadAsync(stream);
                await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n{number}"));
            }

            // The third request finds it kept alive, but it closes without an answer.
            await ProxyTestServer.ReadHeadAsync(stream);
            stream.CompleteOutput();
        });
        using var client = server.CreateClient("a", HttpVersion.Version20);

        Assert.Equal("1", await client.GetStringAsync("/", Cancel));
        Assert.Equal("1", await client.GetStringAsync("/", Cancel));
        Assert.Equal("2", await client.GetStringAsync("/", Cancel));
    }

    [Fact]
    public async Task Upstream_ThatRefuses_AnotherIsTried()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, RefuseAsync, accept: false);
        await server.AddAsync("a", EndpointProtocol.Http, ProxyTestServer.Script("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", _ => { }));
        using var client = server.CreateClient("a", HttpVersion.Version20);

        Assert.Equal("ok", await client.GetStringAsync("/", Cancel));
    }

    [Fact]
    public async Task Client_ThatLeaves_ResetsTheStream()
    {
        await using var server = await ProxyTestServer.StartAsync();
        var reset = new TaskCompletionSource<StreamError>();
        var arrived = new TaskCompletionSource();
        await server.AddAsync("a", EndpointProtocol.Http, async stream =>
        {
            await ProxyTestServer.ReadHeadAsync(stream);
            arrived.SetResult();
            try
            {
                await stream.Input.ReadAsync();
            }
            catch (StreamException e)
            {
                reset.SetResult(e.Error);
            }
        });
        using var client = server.CreateClient("a", HttpVersion.Version20);
        using var leaving = new CancellationTokenSource();
        var request = client.GetAsync("/", leaving.Token);
        await arrived.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);

        await leaving.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request);
        Assert.Equal(StreamError.Cancelled, await reset.Task.WaitAsync(Patience, PacedClock.Shared, Cancel));
    }

    [Fact]
    public async Task Http2_100ParallelStreams_AllAreServed()
    {
        await using var server = await ProxyTestServer.StartAsync();
        var waiting = 0;
        var all = new TaskCompletionSource();
        await server.AddAsync("a", EndpointProtocol.Http, async stream =>
        {
            await ProxyTestServer.ReadHeadAsync(stream);
            if (Interlocked.Increment(ref waiting) == 100)
                all.SetResult();
            await all.Task;
            await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"u8.ToArray());
        });
        using var client = server.CreateClient("a", HttpVersion.Version20);

        var answers = await Task.WhenAll(Enumerable.Range(0, 100).Select(i => client.GetStringAsync($"/{i}", Cancel)));

        Assert.All(answers, answer => Assert.Equal("ok", answer));
    }

    [Fact]
    public async Task Head_And304_HaveLengthsWithoutBodies()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("head", EndpointProtocol.Http, ProxyTestServer.Script("HTTP/1.1 200 OK\r\nContent-Length: 12\r\n\r\n", _ => { }));
        await server.AddAsync("not-modified", EndpointProtocol.Http, ProxyTestServer.Script("HTTP/1.1 304 Not Modified\r\nETag: \"1\"\r\nContent-Length: 12\r\n\r\n", _ => { }));
        using var head = server.CreateClient("head", HttpVersion.Version20);
        using var notModified = server.CreateClient("not-modified", HttpVersion.Version11);

        using var first = await head.SendAsync(new HttpRequestMessage(HttpMethod.Head, "/") { Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact }, Cancel);
        using var second = await notModified.GetAsync("/", Cancel);

        Assert.Equal(12, first.Content.Headers.ContentLength);
        Assert.Equal(HttpStatusCode.NotModified, second.StatusCode);
        Assert.Equal("\"1\"", second.Headers.ETag!.Tag);
    }

    private static Task RefuseAsync(TunnelStream stream)
    {
        stream.Refuse(StreamError.ServiceUnreachable, "connection refused");
        return Task.CompletedTask;
    }
}

using System.Net;
using System.Text;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General;

/// <summary>Clients of both versions → services whose responses are no plain HTTP.</summary>
public sealed class OddResponseTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<string> Versions => ["1.1", "2.0"];

    [Theory]
    [MemberData(nameof(OddResponses.All), MemberType = typeof(OddResponses))]
    public async Task OddResponse_WithOneMeaning_ReachesTheClient(string response, string plain, bool keepsStream)
    {
        var chunked = plain.Contains("chunked", StringComparison.Ordinal);
        foreach (var version in Versions)
        {
            var streams = 0;
            await using var server = await ProxyTestServer.StartAsync();
            await server.AddAsync("a", EndpointProtocol.Http, stream =>
            {
                Interlocked.Increment(ref streams);
                return AnswerAllAsync(stream, response);
            });
            using var client = server.CreateClient("a", new Version(version));

            for (var i = 0; i < 2; i++)
            {
                using var answer = await client.GetAsync("/", Cancel);
                Assert.Equal("hello", await answer.Content.ReadAsStringAsync(Cancel));
                Assert.Equal("b", Assert.Single(answer.Headers.NonValidated["X-A"]));
                Assert.Equal(chunked ? null : "5", answer.Content.Headers.NonValidated.TryGetValues("Content-Length", out var length) ? Assert.Single(length) : null);
                if (version == "2.0" && plain.Contains("X-Sum", StringComparison.Ordinal))
                    Assert.Equal("X-Sum", Assert.Single(answer.TrailingHeaders.NonValidated).Key, ignoreCase: true);
            }

            Assert.Equal(keepsStream ? 1 : 2, streams);
        }
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task ChunkedBody_MalformedFromItsFirstByteOn_Is502(string version)
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, ProxyTestServer.Script("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\nhello\r\n0\r\n\r\n"));
        using var client = server.CreateClient("a", new Version(version));

        using var answer = await client.GetAsync("/", Cancel);

        Assert.Equal(HttpStatusCode.BadGateway, answer.StatusCode);
        Assert.Equal("upstream_protocol_error", Assert.Single(answer.Headers.GetValues("x-pico-error")));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Head_BehindWhichAPartOfASizeHasCome_IsNotHeldBack(string version)
    {
        var seen = new TaskCompletionSource();
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, async stream =>
        {
            await ProxyTestServer.ReadHeadAsync(stream);
            await stream.WriteAsync("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5"u8.ToArray());
            await seen.Task.WaitAsync(Patience, PacedClock.Shared);
            await stream.WriteAsync("\r\nhello\r\n0\r\n\r\n"u8.ToArray());
        });
        using var client = server.CreateClient("a", new Version(version));

        using var answer = await client.GetAsync("/", HttpCompletionOption.ResponseHeadersRead, Cancel);

        seen.SetResult();
        Assert.Equal("hello", await answer.Content.ReadAsStringAsync(Cancel));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task ResetContent_InChunks_ReachesTheClient(string version)
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, stream => AnswerAllAsync(stream, "HTTP/1.1 205 Reset Content\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"));
        using var client = server.CreateClient("a", new Version(version));

        using var answer = await client.GetAsync("/", Cancel);

        Assert.Equal(HttpStatusCode.ResetContent, answer.StatusCode);
    }

    [Fact]
    public async Task Response_ThatKestrelRefuses_IsCountedOut()
    {
        using var observed = Observed.Create();
        await using var server = await ProxyTestServer.StartAsync(observer: observed.Observer);
        await server.AddAsync("a", EndpointProtocol.Http, ProxyTestServer.Script("HTTP/1.1 205 Reset Content\r\nContent-Length: 5\r\n\r\nhello"));
        using var client = server.CreateClient("a", HttpVersion.Version11);

        await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync("/", Cancel));

        await Eventually.TrueAsync(() => observed.Observer.Metrics.InFlight == 0);
    }

    private static async Task AnswerAllAsync(TunnelStream stream, string response)
    {
        while (true)
        {
            await ProxyTestServer.ReadHeadAsync(stream);
            await stream.WriteAsync(Encoding.Latin1.GetBytes(response));
        }
    }
}

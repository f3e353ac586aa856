using System.Net;
using System.Text;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Proxy.WaysIn;

namespace Pico.Tests.Server.Proxy;

/// <summary>Clients on every way in → services whose responses are no plain HTTP.</summary>
public sealed class OddResponseTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static MatrixTheoryData<string, string> BegunBodies => new(All, ["", "5", "5  "]);

    public static MatrixTheoryData<string, string> MalformedBodies => new(All, ["zz\r\nhello\r\n0\r\n\r\n", "0\r\nno colon\r\n\r\n"]);

    [Theory]
    [MemberData(nameof(OddResponses.All), MemberType = typeof(OddResponses))]
    public async Task OddResponse_WithOneMeaning_ReachesTheClient(string response, string plain, bool keepsStream)
    {
        var chunked = plain.Contains("chunked", StringComparison.Ordinal);
        foreach (var way in All)
        {
            await using var ways = await StartAsync(_ => response);
            using var client = ways.CreateClient(way);

            for (var i = 0; i < 2; i++)
            {
                using var answer = await client.GetAsync("/", Cancel);
                Assert.Equal("hello", await answer.Content.ReadAsStringAsync(Cancel));
                Assert.Equal("b", Assert.Single(answer.Headers.NonValidated["X-A"]));
                Assert.Equal(chunked ? null : "5", answer.Content.Headers.NonValidated.TryGetValues("Content-Length", out var length) ? Assert.Single(length) : null);
                if (way == WaysIn.Http2 && plain.Contains("X-Sum", StringComparison.Ordinal))
                    Assert.Equal("X-Sum", Assert.Single(answer.TrailingHeaders.NonValidated).Key, ignoreCase: true);
            }

            Assert.Equal(keepsStream ? 1 : 2, ways.Streams);
        }
    }

    [Theory]
    [MemberData(nameof(MalformedBodies))]
    public async Task ChunkedBody_MalformedFromItsFirstByteOn_Is502(string way, string body)
    {
        await using var ways = await StartAsync(_ => "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + body);
        using var client = ways.CreateClient(way);

        using var answer = await client.GetAsync("/", Cancel);

        Assert.Equal(HttpStatusCode.BadGateway, answer.StatusCode);
        Assert.Equal("upstream_protocol_error", Assert.Single(answer.Headers.GetValues("x-pico-error")));
    }

    [Theory]
    [MemberData(nameof(BegunBodies))]
    public async Task Head_WhoseBodyIsYetToCome_IsNotHeldBack(string way, string begun)
    {
        var seen = new TaskCompletionSource();
        await using var ways = await StartAsync(async stream =>
        {
            await ProxyTestServer.ReadHeadAsync(stream);
            await stream.WriteAsync(Encoding.ASCII.GetBytes("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + begun));
            await seen.Task.WaitAsync(Patience, PacedClock.Shared);
            await stream.WriteAsync(Encoding.ASCII.GetBytes((begun.Length == 0 ? "5" : "") + "\r\nhello\r\n0\r\n\r\n"));
        });
        using var client = ways.CreateClient(way);

        using var answer = await client.GetAsync("/", HttpCompletionOption.ResponseHeadersRead, Cancel);

        seen.SetResult();
        Assert.Equal("hello", await answer.Content.ReadAsStringAsync(Cancel));
    }

    [Theory]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task ResetContent_InChunks_ReachesTheClient(string way)
    {
        await using var ways = await StartAsync(_ => "HTTP/1.1 205 Reset Content\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");
        using var client = ways.CreateClient(way);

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
}

using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Server.Proxy.Http1;
using Pico.Tunnel;
using static Pico.Tests.Fixtures.Proxy.WaysIn;

namespace Pico.Tests.Server.Proxy;

/// <summary>Clients on every way in → HTTP/1.1 services that answer word for word what the test says.</summary>
public sealed partial class ForwardingTests
{
    private const string Get = Http1RelayTests.Get;
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static MatrixTheoryData<string, bool> WaysAndChoice => new(All, [true, false]);

    public static MatrixTheoryData<string, string> CutResponses => new(
        All,
        [
            "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhalf",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\nrubbish",
        ]);

    [Theory]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Get_HeadIsFaithfulAndTheTrailIsAdded(string way)
    {
        var seen = "";
        await using var ways = await StartAsync(ProxyTestServer.Script(
            "HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\nHTTP/1.1 207 Fine\r\nDate: Thu, 01 Jan 2026 00:00:00 GMT\r\nX-A: 1\r\nX-A: \u00e4\r\nConnection: x-hop\r\n"
            + "X-Hop: 1\r\nx-pico-error: forged\r\nContent-Length: 2\r\n\r\nok", head => seen = head));
        using var client = ways.CreateClient(way);
        client.DefaultRequestHeaders.Add("X-Forwarded-For", "6.6.6.6");
        client.DefaultRequestHeaders.Add("Cookie", ["a=1", "b=2"]);
        client.DefaultRequestHeaders.Add("X-Twice", "1");
        client.DefaultRequestHeaders.Add("Expect", "100-continue");
        var target = new Uri(client.BaseAddress + "a%2Fb/../c/%7Ex?q=%41", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });

        using var response = await client.GetAsync(target, Cancel);

        Assert.Equal(HttpStatusCode.MultiStatus, response.StatusCode);
        Assert.Equal("ok", await response.Content.ReadAsStringAsync(Cancel));
        Assert.Equal("Thu, 01 Jan 2026 00:00:00 GMT", Assert.Single(response.Headers.NonValidated["Date"]));
        Assert.Equal(2, response.Headers.NonValidated["X-A"].Count);
        Assert.False(response.Headers.Contains("X-Hop"));
        Assert.False(response.Headers.Contains("x-pico-error"));
        Assert.StartsWith("GET /a%2Fb/../c/%7Ex?q=%41 HTTP/1.1\r\nHost: orders.test\r\n", seen, StringComparison.Ordinal);
        Assert.Contains("\r\nX-Forwarded-For: 127.0.0.1\r\n", seen, StringComparison.Ordinal);
        Assert.Contains("\r\nForwarded: for=127.0.0.1;host=orders.test;proto=http\r\n", seen, StringComparison.Ordinal);
        Assert.Contains("a=1; b=2\r\n", seen, StringComparison.Ordinal);
        Assert.Contains("\r\nX-Twice: 1\r\n", seen, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain("6.6.6.6", seen, StringComparison.Ordinal);
        Assert.DoesNotContain("Content-Length", seen, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain("\n:", seen, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Post_Echo20MiBWhileStillReceiving(string way)
    {
        await using var ways = await StartAsync(EchoAsync);
        using var client = ways.CreateClient(way);
        var body = new byte[20 * 1024 * 1024];
        new Random(1).NextBytes(body);

        using var request = Post(client, new StreamedContent(content => content.WriteAsync(body).AsTask()));
        request.Content!.Headers.ContentLength = body.Length;
        // HttpClient on HTTP/1.1 reads nothing before it has sent everything; a raw client does (see below).
        using var response = way == WaysIn.Http2 ? await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel) : null;
        var echoed = response is null ? await EchoRawAsync(ways, way, body) : await response.Content.ReadAsByteArrayAsync(Cancel);

        Assert.True(body.AsSpan().SequenceEqual(echoed));
    }

    [Theory]
    [MemberData(nameof(WaysAndChoice))]
    public async Task Post_CrossingWithTheEndOfAnIdleConnection_IsSentAgainIfNothingWasDelivered(string way, bool isTold)
    {
        var streams = 0;
        await using var ways = await StartAsync(async stream =>
        {
            var isFirst = Interlocked.Increment(ref streams) == 1;
            var head = await ProxyTestServer.ReadHeadAsync(stream);
            if (isFirst)
            {
                await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"u8.ToArray());
                await ProxyTestServer.ReadHeadAsync(stream);
                if (isTold)
                    stream.TellDelivered(head.Length);
                stream.CompleteOutput();
                return;
            }

            var body = await stream.Input.ReadAtLeastAsync(5);
            await stream.WriteAsync(Encoding.ASCII.GetBytes("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n" + Encoding.ASCII.GetString(body.Buffer)));
        });
        using var client = ways.CreateClient(way);
        Assert.Equal("ok", await client.GetStringAsync(client.BaseAddress, Cancel));

        using var response = await client.PostAsync(client.BaseAddress, new StringContent("hello"), Cancel);

        Assert.Equal(isTold ? HttpStatusCode.OK : HttpStatusCode.BadGateway, response.StatusCode);
        if (isTold)
            Assert.Equal("hello", await response.Content.ReadAsStringAsync(Cancel));
    }

    [Theory]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Post_RefusedBeforeItsBodyWasRead_ClientGetsTheRefusal(string way)
    {
        await using var ways = await StartAsync(async stream =>
        {
            await ProxyTestServer.ReadHeadAsync(stream);
            await stream.WriteAsync("HTTP/1.1 413 Too Large\r\nConnection: close\r\nContent-Length: 5\r\n\r\nlarge"u8.ToArray());
        });
        using var client = ways.CreateClient(way);
        var forever = new TaskCompletionSource();
        using var content = new StreamedContent(async body =>
        {
            await body.WriteAsync(new byte[64 * 1024]);
            await body.FlushAsync();
            await forever.Task;
        });
        using var request = Post(client, content);
        // HttpClient waits for its own content on HTTP/1.1 unless it was told to expect a final answer first.
        request.Headers.ExpectContinue = way != WaysIn.Http2 ? true : null;
        if (way != WaysIn.Http2)
            forever.SetResult();

        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel);

        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, response.StatusCode);
        Assert.Equal("large", await response.Content.ReadAsStringAsync(Cancel));
        forever.TrySetResult();
    }

    [Theory]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Trailers_PassBothWays(string way)
    {
        var seen = new TaskCompletionSource<string>();
        await using var ways = await StartAsync(async stream =>
        {
            var text = await ProxyTestServer.ReadHeadAsync(stream);
            while (!text.EndsWith("\r\n\r\n", StringComparison.Ordinal) || !text.Contains("\r\n0\r\n", StringComparison.Ordinal))
            {
                var result = await stream.Input.ReadAsync();
                text += Encoding.Latin1.GetString(result.Buffer);
                stream.Input.AdvanceTo(result.Buffer.End);
            }

            seen.SetResult(text);
            await stream.WriteAsync("HTTP/1.1 200 OK\r\nTrailer: x-sum\r\nTransfer-Encoding: chunked\r\n\r\n2;x\r\nok\r\n0\r\nx-sum: 42\r\n\r\n"u8.ToArray());
        });
        using var client = ways.CreateClient(way);
        using var content = new StreamedContent(body => body.WriteAsync("hello"u8.ToArray()).AsTask());
        using var request = Post(client, content);
        request.Headers.TransferEncodingChunked = way != WaysIn.Http2 ? true : null;

        using var response = await client.SendAsync(request, Cancel);

        Assert.Equal("ok", await response.Content.ReadAsStringAsync(Cancel));
        Assert.Equal(["42"], response.TrailingHeaders.NonValidated.SelectMany(t => t.Value));
        var sent = await seen.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);
        Assert.Contains("Transfer-Encoding: chunked\r\n", sent, StringComparison.Ordinal);
        Assert.Contains("5\r\nhello\r\n0\r\n", sent, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(CutResponses))]
    public async Task Response_CutInTheMiddle_IsNeverEndedAsIfComplete(string way, string response)
    {
        await using var ways = await StartAsync(ProxyTestServer.Script(response, _ => { }, close: true));
        using var client = ways.CreateClient(way);

        await Assert.ThrowsAnyAsync<HttpRequestException>(() => client.GetStringAsync("/", Cancel));
    }

    [Theory]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Events_HeadAndEachEventComeAtOnce(string way)
    {
        var headSeen = new TaskCompletionSource();
        var eventSeen = new TaskCompletionSource();
        await using var ways = await StartAsync(async stream =>
        {
            await ProxyTestServer.ReadHeadAsync(stream);
            await stream.WriteAsync("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"u8.ToArray());
            await headSeen.Task.WaitAsync(Patience, PacedClock.Shared);
            await stream.WriteAsync("9\r\ndata: 1\n\n\r\n"u8.ToArray());
            await eventSeen.Task.WaitAsync(Patience, PacedClock.Shared);
            await stream.WriteAsync("0\r\n\r\n"u8.ToArray());
        });
        using var client = ways.CreateClient(way);

        using var response = await client.GetAsync("/", HttpCompletionOption.ResponseHeadersRead, Cancel);
        headSeen.SetResult();
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(Cancel));
        Assert.Equal("data: 1", await lines.ReadLineAsync(Cancel));
        eventSeen.SetResult();

        Assert.Equal("\n", await lines.ReadToEndAsync(Cancel));
    }

    [Theory]
    [MemberData(nameof(Http1Ways), MemberType = typeof(WaysIn))]
    public async Task KeepAlive_ManyRequests_UseOneStream(string way)
    {
        await using var ways = await StartAsync(_ => Ok);
        await using var client = await ways.ConnectAsync(way);

        for (var i = 0; i < 20; i++)
        {
            await client.SendAsync(Get);
            Assert.Equal(Ok, await ReadResponseAsync(client, way, 2));
        }

        Assert.Equal(1, ways.Streams);
    }

    [Theory]
    [MemberData(nameof(Http1Ways), MemberType = typeof(WaysIn))]
    public async Task Pipelining_AnswersComeInOrder(string way)
    {
        await using var ways = await StartAsync(head =>
        {
            var path = head[4..head.IndexOf(' ', 4)];
            return $"HTTP/1.1 200 OK\r\nContent-Length: {path.Length}\r\n\r\n{path}";
        });
        await using var client = await ways.ConnectAsync(way);

        await client.SendAsync(string.Concat(Enumerable.Range(0, 50).Select(i => $"GET /{i:000} HTTP/1.1\r\nHost: orders.test\r\n\r\n")));

        for (var i = 0; i < 50; i++)
            Assert.Equal($"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n/{i:000}", await ReadResponseAsync(client, way, 4));
    }

    [Theory]
    [MemberData(nameof(Http1Ways), MemberType = typeof(WaysIn))]
    public async Task Request_ByteByByte_IsServed(string way)
    {
        await using var ways = await StartAsync(_ => Ok);
        await using var client = await ways.ConnectAsync(way);

        foreach (var b in "\r\n" + Get)
            await client.SendAsync(b.ToString());

        Assert.Equal(Ok, await ReadResponseAsync(client, way, 2));
    }

    [Theory]
    [MemberData(nameof(Http1Ways), MemberType = typeof(WaysIn))]
    public async Task Echo_WhileTheServiceStillReceives_ArrivesWhole(string way)
    {
        const int Pieces = 200;
        var piece = new string('x', 16 * 1024);
        await using var ways = await StartAsync(async opened =>
        {
            var stream = new ServiceStream(opened, 0);
            await stream.ReadHeadAsync();
            await stream.WriteAsync($"HTTP/1.1 200 OK\r\nContent-Length: {Pieces * piece.Length}\r\n\r\n");
            for (var i = 0; i < Pieces; i++)
                await stream.WriteAsync(await stream.ReadAsync(piece.Length));
            await stream.ReadHeadAsync();
            await stream.WriteAsync(Ok);
        });
        await using var client = await ways.ConnectAsync(way);

        await client.SendAsync($"POST / HTTP/1.1\r\nHost: orders.test\r\nContent-Length: {Pieces * piece.Length}\r\n\r\n");
        Assert.StartsWith("HTTP/1.1 200 OK\r\n", await client.ReadHeadAsync(), StringComparison.Ordinal);
        for (var i = 0; i < Pieces; i++)
        {
            await client.SendAsync(piece);
            Assert.Equal(piece, await client.ReadAsync(piece.Length));
        }

        await client.SendAsync(Get);
        Assert.Equal(Ok, await ReadResponseAsync(client, way, 2));
        Assert.Equal(1, ways.Streams);
    }

    [Theory]
    [MemberData(nameof(Http1Ways), MemberType = typeof(WaysIn))]
    public async Task LargeBody_ToAndFro_ArrivesWhole(string way)
    {
        var body = string.Concat(Enumerable.Range(0, 300_000).Select(i => (char)('a' + i % 26)));
        await using var ways = await StartAsync(async opened =>
        {
            var stream = new ServiceStream(opened, 0);
            await stream.ReadHeadAsync();
            var received = await stream.ReadAsync(body.Length);
            await stream.WriteAsync($"HTTP/1.1 200 OK\r\nContent-Length: {received.Length}\r\n\r\n{received}");
        });
        await using var client = await ways.ConnectAsync(way);

        await client.SendAsync($"PUT / HTTP/1.1\r\nHost: orders.test\r\nContent-Length: {body.Length}\r\n\r\n{body}");

        await client.ReadHeadAsync();
        Assert.Equal(body, await client.ReadAsync(body.Length));
    }

    private static HttpRequestMessage Post(HttpClient client, HttpContent content) =>
        new(HttpMethod.Post, "/") { Version = client.DefaultRequestVersion, VersionPolicy = client.DefaultVersionPolicy, Content = content };

    private static async Task<string> ReadResponseAsync(ClientProxyCaller client, string way, int bodyLength)
    {
        var head = await client.ReadHeadAsync();
        return (way == HandedOver ? DateOfKestrel().Replace(head, "") : head) + await client.ReadAsync(bodyLength);
    }

    private static async Task EchoAsync(TunnelStream stream)
    {
        var head = await ProxyTestServer.ReadHeadAsync(stream);
        var length = long.Parse(head.Split("Content-Length: ")[1].Split("\r\n")[0]);
        await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n"));
        while (length > 0)
        {
            var result = await stream.Input.ReadAsync();
            await stream.WriteAsync(result.Buffer);
            length -= result.Buffer.Length;
            stream.Input.AdvanceTo(result.Buffer.End);
        }
    }

    private static async Task<byte[]> EchoRawAsync(WaysIn ways, string way, byte[] body)
    {
        await using var client = await ways.ConnectAsync(way);
        var stream = client.Stream;
        var sending = Task.Run(
            async () =>
            {
                await stream.WriteAsync(Encoding.ASCII.GetBytes($"POST / HTTP/1.1\r\nHost: orders.test\r\nContent-Length: {body.Length}\r\n\r\n"), Cancel);
                await stream.WriteAsync(body, Cancel);
            },
            Cancel);
        await client.ReadHeadAsync();
        var echoed = new byte[body.Length];
        await stream.ReadExactlyAsync(echoed, Cancel);
        await sending;
        return echoed;
    }

    [GeneratedRegex("Date: .*\r\n")]
    private static partial Regex DateOfKestrel();
}

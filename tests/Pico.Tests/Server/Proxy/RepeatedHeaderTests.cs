using Pico.Tests.Fixtures.Proxy;
using static Pico.Tests.Fixtures.Proxy.WaysIn;

namespace Pico.Tests.Server.Proxy;

/// <summary>The lines of one header mean what their values mean as one list (RFC 9110 5.3), on every way in.</summary>
public sealed class RepeatedHeaderTests
{
    private const string Get = "GET / HTTP/1.1\r\nHost: orders.test\r\n";
    private const string Events = "Accept: text/event-stream\r\n";
    private const string Html = "Accept: text/html\r\n";

    // An event stream gets a stream of its own, and any other request takes the idle one.
    [Theory]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Accept_WithAnotherTypeOnAnyLine_AsksForNoEventStream(string way)
    {
        await using var ways = await StartAsync(hasAuth: false);
        using var http2 = await Http2Client.ConnectAsync(ways.Proxy);
        await using var http1 = await ways.ConnectAsync(way);
        var id = -1;

        foreach (var accept in (string[])[Html, Events + Html, Html + Events, "Accept: text/html, text/event-stream\r\n", Html])
        {
            await AskAsync(accept);
            Assert.Equal((accept, 1), (accept, ways.Streams));
        }

        await AskAsync(Events);
        Assert.Equal(2, ways.Streams);

        async Task AskAsync(string accept)
        {
            if (way == WaysIn.Http2)
            {
                var lines = accept.Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Select(line => ("accept", line["Accept: ".Length..]));
                await http2.SendHeadAsync(id += 2, [.. Start("GET"), .. lines], endStream: true);
                Assert.Equal("200", await http2.OutcomeAsync(id));
            }
            else
            {
                await http1.SendAsync($"{Get}{accept}\r\n");
                Assert.Equal("200", await ReadOutcomeAsync(http1));
            }

            await Eventually.TrueAsync(() => ways.InFlight == 0);
        }
    }

    [Theory]
    [MemberData(nameof(Http1Ways), MemberType = typeof(WaysIn))]
    public async Task Upgrade_OnTwoLines_OffersBothProtocols(string way)
    {
        await using var ways = await StartAsync(hasAuth: false);

        Assert.Equal("200", await ways.AskAsync(way, "orders", $"{Get}Connection: Upgrade\r\nUpgrade: one\r\nUpgrade: two\r\n"));

        var lines = Assert.Single(ways.Seen).Split("\r\n");
        var offered = lines.Where(line => line.StartsWith("Upgrade: ", StringComparison.Ordinal)).SelectMany(line => line["Upgrade: ".Length..].Split(','));
        Assert.Equal(["one", "two"], offered.Select(protocol => protocol.Trim()));
        Assert.Contains("Connection: Upgrade", lines);
    }

    [Theory]
    [InlineData(HandedOver)]
    [InlineData(WaysIn.Http2)]
    public async Task Cookies_OnTheGeneralPath_ReachTheServiceAsOneLineInTheirOrder(string way)
    {
        await using var ways = await StartAsync(hasAuth: false);

        Assert.Equal("200", await ways.AskAsync(way, "orders", $"{Get}Cookie: b=2\r\nX-Between: 1\r\nCookie: a=1; c=3\r\nCookie: d=4\r\n"));

        var cookies = Assert.Single(ways.Seen).Split("\r\n").Where(line => line.StartsWith("Cookie", StringComparison.OrdinalIgnoreCase));
        Assert.Equal(["Cookie: b=2; a=1; c=3; d=4"], cookies);
    }

    [Fact]
    public async Task ExtendedConnect_WithCookieCrumbsAndAToken_ReachesTheServiceAsThisUpgrade()
    {
        const string Key = "dGhlIHNhbXBsZSBub25jZQ==";
        await using var ways = await StartAsync(hasAuth: true);
        ways.Response = "HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
        using var client = await Http2Client.ConnectAsync(ways.Proxy);
        (string, string)[] fields =
        [
            (":protocol", "websocket"), ("cookie", "a=1"), ("te", "trailers"), ("authorization", AnyToken.Split(": ")[1].TrimEnd()),
            ("sec-websocket-key", Key), ("cookie", "b=2"),
        ];

        await client.SendHeadAsync(1, [.. Start("CONNECT"), .. fields], endStream: false);

        Assert.Equal("200", await client.OutcomeAsync(1));
        const string Expected = "GET / HTTP/1.1\r\nHost: orders.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            + $"Cookie: a=1; b=2\r\nSec-WebSocket-Key: {Key}\r\n"
            + "X-Forwarded-For: 127.0.0.1\r\nX-Forwarded-Proto: http\r\nX-Forwarded-Host: orders.test\r\n"
            + "Forwarded: for=127.0.0.1;host=orders.test;proto=http";
        Assert.Equal(Expected, Assert.Single(ways.Seen));
    }

    private static (string, string)[] Start(string method) => [(":method", method), (":scheme", "http"), (":authority", "orders.test"), (":path", "/")];
}

using Pico.Server.Upstreams.Pooling;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Proxy.ExchangeScene;
using TestService = Pico.Tests.Fixtures.Server.TestService;

namespace Pico.Tests.Server.Proxy;

/// <summary>Requests with <c>Expect</c>, on both HTTP/1.1 paths. The clients send their bodies without having got 100 (Continue).</summary>
public sealed class ExpectTests
{
    private static readonly string Upload = Head("PUT /a", "Expect: 100-continue", "Content-Length: 5");

    public static TheoryData<string> Ways => [Lean, HandedOver];

    [Theory(Timeout = 120_000)]
    [InlineData(Lean, "Content-Length: 5", "hello")]
    [InlineData(Lean, "Transfer-Encoding: chunked", "5\r\nhello\r\n0\r\n\r\n")]
    [InlineData(HandedOver, "Content-Length: 5", "hello")]
    [InlineData(HandedOver, "Transfer-Encoding: chunked", "5\r\nhello\r\n0\r\n\r\n")]
    public async Task Body_ThatComesWithItsHead_IsSentWithoutExpect_AndItsStreamIsUsedAgain(string way, string framing, string body)
    {
        await using var scene = await StartAsync(way);
        var agent = await scene.AddAgentAsync();
        var (client, _) = await scene.ConnectAsync();

        await client.SendAsync(Head("PUT /a", "Expect: 100-continue", framing) + body);

        var (stream, head) = await TakeRequestAsync(agent);
        Assert.DoesNotContain("Expect", head, StringComparison.OrdinalIgnoreCase);
        Assert.Equal(body, await ReadAsync(stream, body.Length));
        await WriteAsync(stream, Ok);
        await client.SendAsync(Head("POST /next", "Content-Length: 0"));
        Assert.StartsWith("POST /next ", await TestService.ReadHeadAsync(stream), StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Lean, false)]
    [InlineData(Secure, false)]
    [InlineData(HandedOver, false)]
    [InlineData(Secure, true)]
    [InlineData(HandedOver, true)]
    public async Task Body_ThatArrivesWhileItsStreamOpens_IsSentWithoutExpect_UnlikeALaterOne(string way, bool isLater)
    {
        await using var scene = await StartAsync(way);
        var agent = await scene.AddAgentAsync();
        agent.Handler.AutoAccept = false;
        var (client, _) = await scene.ConnectAsync();
        await client.SendAsync(Head("PUT /a", "expect: 100-continue", "X-After: Expect:", "Content-Length: 5"));
        var (stream, _) = await agent.Handler.Opened.Reader.ReadAsync(TestContext.Current.CancellationToken);

        await client.SendAsync(isLater ? "" : "hello");
        var (other, _) = await scene.ConnectAsync(); // the server reads the body before it answers a later connection
        await other.SendAsync(Head("OPTIONS *", "Max-Forwards: 0"));
        Assert.Equal("200", await WaysIn.ReadOutcomeAsync(other));
        stream.Accept();

        var head = (await TestService.ReadHeadAsync(stream))!;
        Assert.Equal(isLater, head.Contains("100-continue", StringComparison.Ordinal));
        Assert.Contains("\r\nX-After: Expect:\r\n", head, StringComparison.Ordinal);
        if (isLater)
        {
            await WriteAsync(stream, "HTTP/1.1 100 Continue\r\n\r\n");
            await client.SendAsync("hello");
        }

        Assert.Equal("hello", await ReadAsync(stream, 5));
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Ways))]
    public async Task Body_ThatTheServiceRefuses_IsNotSent_AndItsStreamServesNobodyElse(string way)
    {
        await using var scene = await StartAsync(way);
        var agent = await scene.AddAgentAsync();
        var (client, _) = await scene.ConnectAsync();
        var embedded = Head("GET /admin", "X-Forwarded-For: 10.0.0.1");
        await client.SendAsync(Head("PUT /a", "Expect: 100-continue", $"Content-Length: {embedded.Length}"));
        var (stream, head) = await TakeRequestAsync(agent);
        await client.SendAsync(embedded);

        await WriteAsync(stream, "HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n");

        Assert.Equal("413", await WaysIn.ReadOutcomeAsync(client));
        Assert.Contains("Connection: close\r\n", client.Heard, StringComparison.Ordinal);
        await Eventually.TrueAsync(() => stream.IsInputClosed || stream.Error != StreamError.None);
        Assert.Equal($"{head}\r\n\r\n".Length, stream.Granted.Received);
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Ways))]
    public async Task Body_ThatTheServiceAsksFor_IsSent_AndItsStreamIsUsedAgain(string way)
    {
        await using var scene = await StartAsync(way);
        var agent = await scene.AddAgentAsync();
        var (client, _) = await scene.ConnectAsync();
        await client.SendAsync(Upload);
        var (stream, head) = await TakeRequestAsync(agent);
        await client.SendAsync("hello");

        await WriteAsync(stream, "HTTP/1.1 100 Continue\r\n\r\n");

        Assert.Contains("Expect: 100-continue", head, StringComparison.Ordinal);
        Assert.Equal("hello", await ReadAsync(stream, 5));
        await WriteAsync(stream, Ok);
        await client.SendAsync(Head("POST /next", "Content-Length: 0"));
        Assert.StartsWith("POST /next ", await TestService.ReadHeadAsync(stream), StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Lean, false)]
    [InlineData(Lean, true)]
    [InlineData(HandedOver, false)]
    [InlineData(HandedOver, true)]
    public async Task Body_ForAServiceThatIgnoresExpect_IsSent_OnAStreamThatServesNobodyElse(string way, bool answersFirst)
    {
        await using var scene = await StartAsync(way);
        var agent = await scene.AddAgentAsync();
        var (client, _) = await scene.ConnectAsync();
        await client.SendAsync(Upload);
        var (stream, _) = await TakeRequestAsync(agent);
        await client.SendAsync("hello");

        await WriteAsync(stream, answersFirst ? "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n" : "");
        Assert.Equal("hello", await ReadAsync(stream, 5));
        await WriteAsync(stream, answersFirst ? "ok" : Ok);

        await Eventually.TrueAsync(() => stream.IsInputClosed || stream.Error != StreamError.None);
        var outcome = await WaysIn.ReadOutcomeAsync(client);
        Assert.Equal("200", outcome == "100" ? await WaysIn.ReadOutcomeAsync(client) : outcome);
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Ways))]
    public async Task Body_ThatTheServiceReadsLongAfterItsAnswer_IsNotCut(string way)
    {
        await using var scene = await StartAsync(way);
        var agent = await scene.AddAgentAsync();
        var (client, _) = await scene.ConnectAsync();
        await client.SendAsync(Upload);
        var (stream, head) = await TakeRequestAsync(agent);
        await client.SendAsync("hello");
        await WriteAsync(stream, "HTTP/1.1 202 Accepted\r\nContent-Length: 2\r\n\r\n");
        await Eventually.TrueAsync(() => stream.Granted.Received == $"{head}\r\n\r\nhello".Length);

        await WriteAsync(stream, "ok");
        await Eventually.TrueAsync(() => stream.IsInputClosed);
        await Task.Delay(IdleStreams.TimeToClose * 1.5, PacedClock.Shared);

        Assert.Equal(StreamError.None, stream.Error);
        Assert.Equal("hello", await ReadAsync(stream, 5));
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Ways))]
    public async Task OtherExpectation_Gets417_AndReachesNoService(string way)
    {
        await using var scene = await StartAsync(way);
        var agent = await scene.AddAgentAsync();
        var (client, _) = await scene.ConnectAsync();

        await client.SendAsync(Head("PUT /a", "Expect: 100-continue, x-other", "Content-Length: 5"));

        Assert.Equal("417 bad_request", await WaysIn.ReadOutcomeAsync(client));
        Assert.Equal(0, agent.Handler.Opened.Reader.Count);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Lean, "HTTP/1.0", "100-continue")]
    [InlineData(Lean, "HTTP/1.0", "x-other")]
    [InlineData(Lean, "HTTP/1.1", "")]
    [InlineData(HandedOver, "HTTP/1.0", "100-continue")]
    [InlineData(HandedOver, "HTTP/1.1", "")]
    public async Task Expect_OfHttp10OrWithoutAValue_IsDropped(string way, string version, string value)
    {
        await using var scene = await StartAsync(way);
        var agent = await scene.AddAgentAsync();
        var (client, _) = await scene.ConnectAsync();

        await client.SendAsync($"PUT /a {version}\r\nHost: web.test\r\nExpect: {value}\r\nContent-Length: 5\r\n\r\nhello");

        var (stream, head) = await TakeRequestAsync(agent);
        Assert.DoesNotContain("Expect", head, StringComparison.OrdinalIgnoreCase);
        Assert.Equal("hello", await ReadAsync(stream, 5));
    }
}

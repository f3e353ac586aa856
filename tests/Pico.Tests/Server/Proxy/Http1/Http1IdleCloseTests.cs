using Pico.Tests.Fixtures.Proxy;

namespace Pico.Tests.Server.Proxy.Http1;

/// <summary>A service closes an idle connection while a request is on its way to it.</summary>
public sealed class Http1IdleCloseTests
{
    private const string Get = Http1RelayTests.Get;
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

    [Theory]
    [InlineData("Content-Length: 5\r\n\r\n", "hello")]
    [InlineData("Transfer-Encoding: chunked\r\n\r\n", "5\r\nhello\r\n0\r\n\r\n")]
    public async Task Post_OfWhichNothingWasDelivered_IsSentAgain(string framing, string body)
    {
        var second = "";
        await using var harness = await Http1Harness.StartAsync(async stream =>
        {
            if (stream.Number > 0)
            {
                second = await stream.ReadHeadAsync() + await stream.ReadAsync(body.Length);
                await stream.WriteAsync(Ok);
                await stream.ReadHeadAsync();
                await stream.WriteAsync(Ok);
                return;
            }

            var first = await stream.ReadHeadAsync();
            await stream.WriteAsync(Ok);
            await stream.ReadHeadAsync();
            stream.TellDelivered(first.Length);
            stream.End();
        });
        var client = harness.Connect();
        await client.SendAsync(Get);
        await client.ReadToAsync("ok");

        // The body's end comes when the first service is gone.
        await client.SendAsync($"POST / HTTP/1.1\r\nHost: orders.test\r\n{framing}{body[..3]}");
        await Eventually.TrueAsync(() => harness.Streams == 2);
        await client.SendAsync(body[3..]);

        Assert.EndsWith("ok", await client.ReadToAsync("ok"), StringComparison.Ordinal);
        Assert.EndsWith(body, second, StringComparison.Ordinal);
        // The connection is in order.
        await client.SendAsync(Get);
        await client.ReadHeadAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Post_ThatMayHaveBeenDelivered_IsNeverSentAgain(bool isTold)
    {
        await using var harness = await Http1Harness.StartAsync(async stream =>
        {
            var first = await stream.ReadHeadAsync();
            await stream.WriteAsync(Ok);
            await stream.ReadHeadAsync();
            if (isTold)
                stream.TellDelivered(first.Length + 1);
            stream.End();
        });
        var client = harness.Connect();
        await client.SendAsync(Get);
        await client.ReadToAsync("ok");

        await client.SendAsync("POST / HTTP/1.1\r\nHost: orders.test\r\nContent-Length: 5\r\n\r\nhello");

        Assert.StartsWith("HTTP/1.1 502", await client.ReadHeadAsync(), StringComparison.Ordinal);
        Assert.Equal(1, harness.Streams);
    }

    [Fact]
    public async Task Service_ThatAnnouncesItsTimeout_GetsNoRequestWhenItIsNearlyOver()
    {
        var time = new TestClock();
        await using var harness = await Http1Harness.StartAsync(_ => "HTTP/1.1 200 OK\r\nKeep-Alive: timeout=5\r\nContent-Length: 2\r\n\r\nok", time: time);
        await AskAsync(harness);

        time.Advance(TimeSpan.FromSeconds(3.5));
        await AskAsync(harness);
        Assert.Equal(1, harness.Streams);
        time.Advance(TimeSpan.FromSeconds(4.5));
        await AskAsync(harness);

        Assert.Equal(2, harness.Streams);
    }

    private static async Task AskAsync(Http1Harness harness)
    {
        var client = harness.Connect();
        await client.SendAsync(Get);
        await client.ReadToAsync("ok");
        // The client has its answer a moment before the stream is kept.
        await Eventually.TrueAsync(() => harness.Upstream.Idle.Count == 1);
    }
}

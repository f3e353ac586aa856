using Pico.Tests.Fixtures.Proxy;

namespace Pico.Tests.Server.Proxy.Http1;

/// <summary>What clients get of responses that are no plain HTTP.</summary>
public sealed class Http1OddResponseTests
{
    private const string Get = Http1RelayTests.Get;

    [Theory]
    [MemberData(nameof(OddResponses.All), MemberType = typeof(OddResponses))]
    public async Task OddResponse_WithOneMeaning_ReachesTheClientInThePlainForm(string response, string plain, bool keepsStream)
    {
        await using var harness = await Http1Harness.StartAsync(_ => response);
        var client = harness.Connect();

        for (var i = 0; i < 2; i++)
        {
            await client.SendAsync(Get);
            Assert.Equal(plain, await client.ReadAsync(plain.Length));
        }

        Assert.Equal(keepsStream ? 1 : 2, harness.Streams);
    }

    [Theory]
    [InlineData("zz\r\nhello\r\n0\r\n\r\n")]
    [InlineData("0\r\nno colon\r\n\r\n")]
    public async Task ChunkedBody_MalformedFromItsFirstByteOn_Is502(string body)
    {
        await using var harness = await Http1Harness.StartAsync(_ => "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + body);
        var client = harness.Connect();

        for (var i = 0; i < 2; i++) // the connection lives on
        {
            await client.SendAsync(Get);
            Assert.StartsWith("HTTP/1.1 502 Bad Gateway\r\n", await client.ReadToAsync("}\n"), StringComparison.Ordinal);
        }

        Assert.Equal(2, harness.Streams);
    }

    [Theory]
    [InlineData("")]
    [InlineData("5")]
    [InlineData("5  ")]
    public async Task Head_WhoseBodyIsYetToCome_IsNotHeldBack(string begun)
    {
        var seen = new TaskCompletionSource();
        await using var harness = await Http1Harness.StartAsync(async stream =>
        {
            await stream.ReadHeadAsync();
            await stream.WriteAsync("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + begun);
            await seen.Task;
            await stream.WriteAsync((begun.Length == 0 ? "5" : "") + "\r\nhello\r\n0\r\n\r\n");
        });
        var client = harness.Connect();

        await client.SendAsync(Get);

        Assert.StartsWith("HTTP/1.1 200 OK\r\n", await client.ReadHeadAsync(), StringComparison.Ordinal);
        seen.SetResult();
        Assert.Equal("5\r\nhello\r\n0\r\n\r\n", await client.ReadToAsync("0\r\n\r\n"));
    }

    [Theory]
    [InlineData("SSH-2.0-OpenSSH_9.2\r\n", "at the start of a response, with \"SSH-2.0-OpenSSH_9.2\"", 502)]
    [InlineData("HTTP/1.1 200 OK\r\nno colon\r\n\r\n", "in the response headers, at \"no colon\"", 502)]
    [InlineData("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\nzz\r\n", "in the response chunks, at \"zz\"", 200)]
    public async Task Response_Refused_IsLoggedWithItsBadLine(string response, string fault, int status)
    {
        await using var harness = await Http1Harness.StartAsync(_ => response);
        var client = harness.Connect();

        await client.SendAsync(Get + "GET / HTTP/1.1\r\nHost: orders.test\r\nConnection: close\r\n\r\n");
        var received = await client.ReadToEndAsync();

        Assert.StartsWith($"HTTP/1.1 {status} ", received, StringComparison.Ordinal);
        Assert.DoesNotContain("\r\n0\r\n\r\n", received, StringComparison.Ordinal); // a response that has begun is never completed
        Assert.Contains(harness.Log, line => line.Contains($"UpstreamProtocolError {fault}.", StringComparison.Ordinal));
    }
}

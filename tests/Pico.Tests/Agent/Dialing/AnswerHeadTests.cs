using System.Text;
using Pico.Agent.Dialing;
using Pico.Tunnel;

namespace Pico.Tests.Agent.Dialing;

/// <summary>The answers of proxies and servers that are unusual, but right.</summary>
public sealed class AnswerHeadTests
{
    [Theory]
    [InlineData("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nVia: a\r\n\r\n", "200")]
    [InlineData("HTTP/1.1 103 Early Hints\r\nVia: b\r\n\r\nHTTP/1.1 100 Continue\n\nHTTP/1.1 101 Switching\r\nVia: a\r\n\r\n", "101")]
    [InlineData("HTTP/1.0 200 Connection established\nVia: a\n\n", "200")]
    [InlineData("HTTP/1.0 200 OK\nVia: a\n\r\n", "200")]
    [InlineData("HTTP/1.1 407\r\nVia: a\r\n\n", "407")]
    public async Task Head_AfterInterimAnswersOrWithBareLineFeeds_IsReadToItsEndAndNoFurther(string head, string status)
    {
        using var stream = new MemoryStream(Encoding.ASCII.GetBytes(head + "\nrest"));

        var answer = await AnswerHead.ReadAsync(stream, "the proxy", TestContext.Current.CancellationToken);

        Assert.Equal((status, "a", head.Length), (answer.Status, answer.Header("via"), (int)stream.Position));
    }

    [Fact]
    public async Task InterimAnswers_WithoutEnd_AreRefused()
    {
        using var stream = new MemoryStream(Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("HTTP/1.1 100 Continue\r\n\r\n", 1000))));

        var failure = await Assert.ThrowsAsync<TunnelException>(() => AnswerHead.ReadAsync(stream, "the proxy", TestContext.Current.CancellationToken));

        Assert.Contains("exceed 16384 bytes", failure.Message, StringComparison.Ordinal);
    }
}

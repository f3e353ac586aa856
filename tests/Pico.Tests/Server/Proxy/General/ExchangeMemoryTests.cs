using System.Net;
using System.Text;
using System.Threading.Channels;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General;

/// <summary>An HTTP/2 request that ends badly gives back the blocks of its response.</summary>
[Collection(nameof(Alone))]
public sealed class ExchangeMemoryTests
{
    [Theory]
    [InlineData("Content-Length: 9999999\r\n\r\n")]
    [InlineData("Transfer-Encoding: chunked\r\n\r\nffffff\r\n")]
    public async Task Download_ThatItsClientLeaves_LosesNoBlock(string framing)
    {
        // This is more than the client's window, so the node waits in a write.
        var response = Encoding.ASCII.GetBytes("HTTP/1.1 200 OK\r\n" + framing + new string('x', 200_000));
        var (sent, ended) = (Channel.CreateUnbounded<bool>(), Channel.CreateUnbounded<bool>());
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, async stream =>
        {
            stream.OnBroken(_ => ended.Writer.TryWrite(true), null);
            await ProxyTestServer.ReadHeadAsync(stream);
            await stream.WriteAsync(response);
            sent.Writer.TryWrite(true);
        });
        using var client = server.CreateClient("a", HttpVersion.Version20);

        await LostBlocks.AssertNoneAsync(async cancel =>
        {
            using (await client.GetAsync("/", HttpCompletionOption.ResponseHeadersRead, cancel))
                await sent.Reader.ReadAsync(cancel);
            await ended.Reader.ReadAsync(cancel);
        });
    }

    [Theory]
    [InlineData("SSH-2.0-OpenSSH_9.2\r\n", HttpStatusCode.BadGateway)]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok, and more than it has announced", HttpStatusCode.OK)]
    public async Task Response_ThatBreaksHttp_LosesNoBlock(string response, HttpStatusCode status)
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, ProxyTestServer.Script(response));
        using var client = server.CreateClient("a", HttpVersion.Version20);

        await LostBlocks.AssertNoneAsync(async cancel =>
        {
            using var answer = await client.GetAsync("/", cancel);
            Assert.Equal(status, answer.StatusCode);
        });
    }
}

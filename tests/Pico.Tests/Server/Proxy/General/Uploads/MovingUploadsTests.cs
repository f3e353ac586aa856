using System.Net;
using Pico.Server.Limits.Memory;
using Pico.Server.Proxy.General.Uploads;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using TestService = Pico.Tests.Fixtures.Server.TestService;

namespace Pico.Tests.Server.Proxy.General.Uploads;

/// <summary>A gateway's HTTP/2 connection carries uploads that their service reads at 10 kB/s, and a small POST to another endpoint.</summary>
[Slow(OnlyWaits = true)]
public sealed class MovingUploadsTests : IDisposable
{
    private static readonly byte[] Body = new byte[2_000_000];

    private readonly HttpClient _gateway = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };
    private volatile bool _isSlow = true;

    private static int UploadsInWindow => StallRules.ConnectionWindow(MemoryPlan.OfProcess.Heap) / StallRules.StreamWindow;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _gateway.Dispose();

    [Theory(Timeout = 300_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task SlowUploads_AllFinish_AndDelayAPostOnlyIfTheyFillTheWindow(bool fillWindow)
    {
        await using var server = await TestServer.StartAsync();
        await using var agent = await TestAgent.ConnectAsync(server, serve: ServeAsync);
        Assert.Null(await agent.RegisterAsync("store", EndpointProtocol.Http));
        Assert.Null(await agent.RegisterAsync("shop", EndpointProtocol.Http));
        var count = fillWindow ? UploadsInWindow * 3 / 2 : UploadsInWindow * 3 / 8;
        Task<HttpStatusCode>[] uploads = [.. Enumerable.Range(0, count).Select(_ => PostAsync(server, "store", Body.Length))];
        await Task.Delay(TimeSpan.FromSeconds(12), PacedClock.Shared, Cancel);

        var post = PostAsync(server, "shop", length: 1);
        await (fillWindow ? Task.Delay(StallRules.Patience, PacedClock.Shared, Cancel) : post);

        Assert.DoesNotContain(uploads, upload => upload.IsCompleted);
        _isSlow = false;
        Assert.All(await Task.WhenAll([post, .. uploads]), status => Assert.Equal(HttpStatusCode.NoContent, status));
    }

    private async Task ServeAsync(TunnelStream stream)
    {
        var isUpload = (await TestService.ReadHeadAsync(stream))!.StartsWith("POST /store ", StringComparison.Ordinal);
        var body = stream.AsStream();
        var piece = new byte[isUpload ? 10_000 : 1];
        for (var left = isUpload ? Body.Length : 1; left > 0; left -= piece.Length)
        {
            if (isUpload && _isSlow)
                await Task.Delay(TimeSpan.FromSeconds(1), PacedClock.Shared);
            await body.ReadExactlyAsync(piece);
        }

        await stream.WriteAsync("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n"u8.ToArray());
    }

    private async Task<HttpStatusCode> PostAsync(TestServer server, string endpoint, int length)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{server.Server.ProxyAddress}/{endpoint}")
        {
            Headers = { { "x-pico-endpoint", endpoint } },
            Content = new StreamedContent(async body =>
            {
                await body.FlushAsync(); // a gateway sends the head at once
                await body.WriteAsync(Body.AsMemory(0, length));
            })
            { Headers = { ContentLength = length } },
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        using var response = await _gateway.SendAsync(request, Cancel);
        return response.StatusCode;
    }
}

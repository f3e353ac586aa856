using System.Collections.Concurrent;
using System.Net;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General.H2c;

/// <summary>A service resets calls with ENHANCE_YOUR_CALM, as Node.js does on a connection with many unsent bytes.</summary>
public sealed class RejectedCallTests
{
    private readonly ConcurrentQueue<H2cScript> _arrivals = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 120_000)]
    [InlineData("GET", true)]
    [InlineData("HEAD", true)]
    [InlineData("OPTIONS", true)]
    [InlineData("POST", false)]
    [InlineData("PUT", false)]
    [InlineData("DELETE", false)]
    public async Task RejectedCall_IsRepeatedOnlyIfItReads_AndLaterOnesAvoidItsConnection(string method, bool isRepeated)
    {
        await using var server = await StartAsync((service, id) =>
            service == _arrivals.First() ? service.ResetAsync(id, H2cScript.EnhanceYourCalm) : service.HeadAsync(id, isLast: true, (":status", "204")));
        using var client = server.CreateClient("rpc", HttpVersion.Version11);
        using var request = new HttpRequestMessage(new(method), "/");

        using var response = await client.SendAsync(request, Cancel);

        Assert.Equal(isRepeated ? (HttpStatusCode.NoContent, 2) : (HttpStatusCode.BadGateway, 1), (response.StatusCode, _arrivals.Count));
        using var later = await client.PostAsync("/", content: null, Cancel);
        Assert.Equal(HttpStatusCode.NoContent, later.StatusCode);
    }

    [Fact(Timeout = 120_000)]
    public async Task Call_ThatIsAlwaysRejected_ArrivesTwice()
    {
        await using var server = await StartAsync((service, id) => service.ResetAsync(id, H2cScript.EnhanceYourCalm));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        using var response = await client.GetAsync("/", Cancel);

        Assert.Equal((HttpStatusCode.BadGateway, 2), (response.StatusCode, _arrivals.Count));
    }

    [Fact(Timeout = 120_000)]
    public async Task Downloads_OfWhichEachConnectionTakesOne_AllBegin()
    {
        await using var server = await StartAsync((service, id) => id == 1
            ? service.HeadAsync(id, isLast: false, (":status", "200"))
            : service.ResetAsync(id, H2cScript.EnhanceYourCalm));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        var responses = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => client.GetAsync("/", HttpCompletionOption.ResponseHeadersRead, Cancel)));

        Assert.All(responses, response => Assert.Equal(HttpStatusCode.OK, response.StatusCode));
    }

    [Fact(Timeout = 120_000)]
    public async Task Call_ThatIsResetWithAnotherCode_IsNotRepeated_AndItsConnectionStaysInUse()
    {
        await using var server = await StartAsync((service, id) => service.ResetAsync(id, H2cScript.InternalError));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        using var first = await client.GetAsync("/", Cancel);
        using var second = await client.GetAsync("/", Cancel);

        Assert.Equal((2, 1), (_arrivals.Count, _arrivals.Distinct().Count()));
    }

    // The clock stands still, so a call waits for its further connection also on a busy machine.
    private async Task<ProxyTestServer> StartAsync(Func<H2cScript, int, Task> answer)
    {
        var server = await ProxyTestServer.StartAsync(time: new TestClock());
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve((service, id) =>
        {
            _arrivals.Enqueue(service);
            return answer(service, id);
        }));
        return server;
    }
}

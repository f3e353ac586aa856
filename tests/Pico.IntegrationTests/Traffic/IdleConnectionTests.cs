using System.Net;
using System.Text;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>Services that close idle connections, at the far end of a long path: a request may be on its way to them at that moment.</summary>
public sealed class IdleConnectionTests
{
    private const int Clients = 250;
    private const int Rounds = 2;
    private const long Gigabit = 1_000_000_000;

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(100);

    /// <summary>Node with its defaults announces that it closes after 5 s.</summary>
    [Fact]
    [Slow(OnlyWaits = true)]
    public async Task Posts_AroundTheAnnouncedTimeout_AreAllAnswered()
    {
        await using var far = await FarService.StartAsync();
        var random = TestSeed.CreateRandom();

        // All clients at once, so that each has a stream of its own, whose age at the next request is its pause.
        var answers = new List<HttpStatusCode>();
        for (var round = 0; round < Rounds; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => PostAsync(far.Http)));
            var pauses = Enumerable.Range(0, Clients).Select(_ => TimeSpan.FromMilliseconds(4800 + random.Next(400))).ToArray();
            answers.AddRange(await Task.WhenAll(pauses.Select(async pause =>
            {
                await Task.Delay(pause, TimeProvider.System, TestContext.Current.CancellationToken);
                return await PostAsync(far.Http);
            })));
        }

        Assert.Equal(Clients * Rounds, answers.Count(answer => answer == HttpStatusCode.OK));
    }

    /// <summary>The node hears of the end 50 ms later, when the next request is on its way.</summary>
    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Post_CrossingWithTheEndOfItsConnection_IsAnswered(string version)
    {
        await using var far = await FarService.StartAsync();
        far.Http.DefaultRequestVersion = new Version(version);
        far.Http.DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        using var near = new HttpClient();

        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(HttpStatusCode.OK, await PostAsync(far.Http));
            await near.GetStringAsync(new Uri($"http://127.0.0.1:{far.Port}/close"), TestContext.Current.CancellationToken);
            Assert.Equal(HttpStatusCode.OK, await PostAsync(far.Http));
        }
    }

    private static async Task<HttpStatusCode> PostAsync(HttpClient http)
    {
        using var content = new StringContent("hello", Encoding.ASCII);
        using var response = await http.PostAsync(new Uri("/", UriKind.Relative), content, TestContext.Current.CancellationToken);
        if (response.IsSuccessStatusCode)
            Assert.Equal("hello", await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
        return response.StatusCode;
    }

    /// <summary>Node's service, an agent beside it, and a server 50 ms away from both.</summary>
    private sealed record FarService(int Port, HttpClient Http, IAsyncDisposable[] Parts) : IAsyncDisposable
    {
        public static async Task<FarService> StartAsync()
        {
            var service = await NodeService.StartAsync("idle.js");
            var server = await ServerProcess.StartAsync();
            var path = new TcpRelay(server.Upstream.Port) { Path = new(RoundTrip, Gigabit) };
            var agent = await AgentProcess.StartAsync(new($"ws://127.0.0.1:{path.Port}"), $"idle/http://127.0.0.1:{service.Port}", "--connections", "1");
            var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = server.Proxy };
            http.DefaultRequestHeaders.Add("x-pico-endpoint", "idle");
            return new(service.Port, http, [agent, path, server, service]);
        }

        public async ValueTask DisposeAsync()
        {
            Http.Dispose();
            foreach (var part in Parts)
                await part.DisposeAsync();
        }
    }
}

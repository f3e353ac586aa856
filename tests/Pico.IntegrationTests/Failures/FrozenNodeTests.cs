using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>Nodes get no CPU for a while, as on a machine that is overloaded or migrated. All clients are at one node, and the agent is at another.</summary>
[Slow(OnlyWaits = true)]
public sealed class FrozenNodeTests(ITestOutputHelper output)
{
    private const int Sigcont = 18;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(12);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 240_000)]
    public async Task Nodes_ThatAreFrozen_FailRequests_ButCutNoConnectionOrWebSocket()
    {
        using var arrived = new SemaphoreSlim(0);
        await using var echo = await TrafficServices.StartAsync();
        await using var web = await WebService.StartAsync(Map);
        await using var http2 = await WebService.StartAsync(Map, HttpProtocols.Http2);
        await using var cluster = await ClusterProcesses.StartAsync();
        var (near, far) = (cluster.Nodes[0], cluster.Nodes[1]);
        var endpoints = $"db/{echo.Tcp},web/{web.Port},h2/h2c://127.0.0.1:{http2.Port}";
        await using var agent = await AgentProcess.StartAsync(far.Upstream, endpoints, "--connections", "1");
        await ServerProcess.WaitUntilKnownAsync([near], "db", "web", "h2");
        await using var forward = await ForwardProcess.StartAsync(near.Proxy, "db");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var port = near.Proxy.Port;
        OpenSession[] open =
        [
            await OpenSession.TcpAsync(forward.Port),
            await OpenSession.WebSocketAsync(port, "web"),
            await OpenSession.WebSocketAsync(port, "web", HttpVersion.Version20),
            await OpenSession.WebSocketAsync(port, "h2"),
        ];
        await AssertAllPassAsync();
        Task<HttpStatusCode>[] requests = [await HoldAsync("web"), await HoldAsync("h2")];

        await far.Process.FreezeAsync();
        var (frozen, pause) = (TimeProvider.System.GetTimestamp(), Task.Delay(Pause, TimeProvider.System, Cancel));
        Assert.All(await Task.WhenAll(requests), status => Assert.Equal(HttpStatusCode.BadGateway, status));
        output.WriteLine($"The requests failed after {TimeProvider.System.GetElapsedTime(frozen).TotalSeconds:0.0} s.");
        await pause;
        await ThawAsync();

        await Task.WhenAll(cluster.Nodes.Select(node => node.Process.FreezeAsync()));
        await Task.Delay(Pause, TimeProvider.System, Cancel);
        await ThawAsync();
        Array.ForEach(open, session => session.Dispose());

        void Map(WebApplication app)
        {
            OpenSession.MapService(app);
            app.MapPost("/held", context =>
            {
                arrived.Release();
                return Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, context.RequestAborted);
            });
        }

        async Task<Task<HttpStatusCode>> HoldAsync(string endpoint)
        {
            var sending = PostAsync(endpoint);
            await arrived.WaitAsync(Cancel);
            return sending;
        }

        async Task<HttpStatusCode> PostAsync(string endpoint)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(near.Proxy, "/held")) { Headers = { { "x-pico-endpoint", endpoint } } };
            using var response = await http.SendAsync(request, TestContext.Current.CancellationToken);
            return response.StatusCode;
        }

        async Task ThawAsync()
        {
            var thawed = TimeProvider.System.GetTimestamp();
            foreach (var node in cluster.Nodes)
                node.Process.Signal(Sigcont);
            await cluster.WaitUntilWholeAsync();
            output.WriteLine($"The cluster was whole after {TimeProvider.System.GetElapsedTime(thawed).TotalSeconds:0.0} s.");
            await AssertAllPassAsync();
        }

        async Task AssertAllPassAsync()
        {
            foreach (var (index, session) in open.Index())
                Assert.True(await session.PassesAsync(), $"Number {index}, {session.Kind}, was cut.\n{cluster.Log()}");
        }
    }
}

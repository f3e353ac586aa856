using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>Nobody probes the agents of a quiet endpoint, so the next request itself has to find out. The test prints times, and asserts none.</summary>
[Slow(OnlyWaits = true)]
public sealed class QuietFrozenAgentTests(ITestOutputHelper output)
{
    private const int Sigcont = 18;

    private readonly ConcurrentQueue<string> _arrived = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 240_000)]
    public async Task OneOfTwoAgents_FreezesDuringAPause_TheNextRequestsReachTheOther_AndOnlySafeOnesArriveTwice()
    {
        await using var cluster = await ClusterProcesses.StartAsync();
        await using var first = await StartServiceAsync("frozen");
        await using var second = await StartServiceAsync("well");
        await using var frozen = await AgentProcess.StartAsync(cluster.Nodes[0].Upstream, $"web/{first.Port}", "--connections", "2");
        await using var well = await AgentProcess.StartAsync(cluster.Nodes[1].Upstream, $"web/{second.Port}", "--connections", "1");
        await frozen.Process.WaitUntilAsync("both tunnels serve", async _ => await frozen.CountRegistrationsAsync() == 2);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };

        foreach (var (node, way) in new[] { (cluster.Nodes[0], "direct"), (cluster.Nodes[2], "relayed") })
        {
            await node.Process.WaitUntilAsync("it keeps streams to the agent", async _ => (await BurstAsync(node)).Contains("frozen"));
            await Task.Delay(TimeSpan.FromSeconds(2), TimeProvider.System, Cancel);
            await frozen.Process.FreezeAsync();
            var began = TimeProvider.System.GetTimestamp();

            Assert.All(await BurstAsync(node), answer => Assert.Equal("well", answer));

            output.WriteLine($"The last {way} request was answered after {TimeProvider.System.GetElapsedTime(began).TotalSeconds:0.0} s.");
            frozen.Process.Signal(Sigcont);
        }

        // The agent has then read all that waited for it.
        await cluster.Nodes[0].Process.WaitUntilAsync("it uses the agent again", async _ => (await BurstAsync(cluster.Nodes[0])).Contains("frozen"));
        Assert.Distinct(_arrived.Where(static request => !request.StartsWith("GET", StringComparison.Ordinal)));

        // All at once, so that some choose the frozen agent. A GET takes any kept stream, and a POST only a recent one.
        Task<string[]> BurstAsync(ServerProcess node) => Task.WhenAll(Enumerable.Range(0, 16).Select(async number =>
        {
            using var request = new HttpRequestMessage(number % 2 == 0 ? HttpMethod.Get : HttpMethod.Post, new Uri(node.Proxy, $"/{Guid.NewGuid()}"));
            using var response = await http.SendAsync(request, Cancel);
            return await response.Content.ReadAsStringAsync(Cancel);
        }));
    }

    private Task<WebService> StartServiceAsync(string name) => WebService.StartAsync(app => app.Run(context =>
    {
        _arrived.Enqueue($"{context.Request.Method} {context.Request.Path}");
        return context.Response.WriteAsync(name, context.RequestAborted);
    }));
}

using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>Servers of the last release and of today relay to each other, in both directions.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedRelayTests
{
    public static MatrixTheoryData<bool, bool> Ages { get; } = new([false, true], [false, true]);

    [Theory(Timeout = 900_000)]
    [MemberData(nameof(Ages))]
    public async Task Get_OnANewStream_ArrivesOnce_ThroughOldAndNewServers(bool isTunnelsServerOld, bool isAgentOld)
    {
        var old = await ReleasedPrograms.GetAsync();
        var arrived = new ConcurrentQueue<string>();
        await using var service = await WebService.StartAsync(app => app.Run(context =>
        {
            arrived.Enqueue(context.Request.Path);
            context.Response.Headers.Connection = "close";
            return context.Response.WriteAsync(context.Request.Path, context.RequestAborted);
        }));
        Surroundings[] ages = [isTunnelsServerOld ? old : Surroundings.Here, old, Surroundings.Here];
        await using var cluster = await ClusterProcesses.StartAsync([.. ages.Select((age, index) => age with { Host = $"127.0.0.{index + 1}" })]);
        await using var agent = AgentProcess.Launch(
            cluster.Nodes[0].Upstream, $"web/{service.Port}", isAgentOld ? old : Surroundings.Here, "--connections", "1");
        await ServerProcess.WaitUntilKnownAsync(cluster.Nodes, "web");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };
        string[] paths = [.. Enumerable.Range(0, 15).Select(number => $"/{number}")];

        foreach (var (number, path) in paths.Index())
            Assert.Equal(path, await http.GetStringAsync(new Uri(cluster.Nodes[number % 3].Proxy, path), TestContext.Current.CancellationToken));

        Assert.Equal(paths, arrived);
    }
}

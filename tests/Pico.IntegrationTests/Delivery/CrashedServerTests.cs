using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>An agent with a URL for each server.</summary>
public sealed class CrashedServerTests
{
    [Fact(Timeout = 180_000)]
    public async Task Connections_OfAKilledServer_EndAtTheService_AndThoseOfAnotherServerStay()
    {
        var ended = new TaskCompletionSource<string>();
        await using var service = RawService.Start(async connection =>
        {
            var name = (await connection.ReadHeadAsync()).Split(' ')[1];
            await connection.SendAsync("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: queue\r\n\r\n");
            await Record.ExceptionAsync(async () => await connection.SendAsync(await connection.ReadPatientlyAsync()));
            ended.TrySetResult(name);
        });
        await using var cluster = await ClusterProcesses.StartAsync();
        string[] others = [.. cluster.Nodes.Skip(1).SelectMany(node => new[] { "--server", node.Upstream.GetLeftPart(UriPartial.Authority) })];
        await using var agent = AgentProcess.Launch(cluster.Nodes[0].Upstream, $"queue/http://127.0.0.1:{service.Port}", [.. others, "--connections", "3"]);
        await agent.Process.WaitUntilAsync("it has a tunnel to each server", async token =>
            await Readiness.IsOkAsync(new(agent.Admin, "/ready"), token) && (await ClusterProcesses.NodesWithAllAsync(agent)).Length == 3);
        await using var lost = await ConsumeAsync(cluster.Nodes[0], "/lost");
        await using var kept = await ConsumeAsync(cluster.Nodes[1], "/kept");

        await cluster.Nodes[0].Process.KillAsync();

        // An agent that waited for the server would do so for two minutes.
        Assert.Equal("/lost", await ended.Task.WaitAsync(TimeSpan.FromSeconds(60), TimeProvider.System, TestContext.Current.CancellationToken));
        await kept.SendAsync("?");
        Assert.Equal("?", await kept.ReadTextAsync(1));
    }

    private static async Task<RawConnection> ConsumeAsync(ServerProcess server, string name)
    {
        var client = await RawConnection.ConnectAsync(server.Proxy);
        await client.SendAsync($"GET {name} HTTP/1.1\r\nHost: queue.localhost\r\nConnection: Upgrade\r\nUpgrade: queue\r\n\r\n");
        Assert.StartsWith("HTTP/1.1 101 ", await client.ReadHeadAsync(), StringComparison.Ordinal);
        return client;
    }
}

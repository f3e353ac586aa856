using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.IntegrationTests.Failures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cluster;

/// <summary>500 tunnels, or 2,000 with PICO_TEST_FULL_SIZE set. The node that has a third of them is killed and comes back.</summary>
[Collection(nameof(Alone))]
public sealed class ManyTunnelsTests(ITestOutputHelper output)
{
    private const double MostAboveMean = 1.3;

    private static readonly int Agents = BalancedRestartTests.IsFullSize ? 1000 : 250;
    private static readonly int Tunnels = 2 * Agents;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    [Fact(Timeout = 600_000)]
    public async Task Node_KilledAndBack_TunnelsAreReplacedAndEvenOut()
    {
        await using var cluster = await ClusterProcesses.StartAsync();
        using var stop = new CancellationTokenSource();
        var agents = Enumerable.Range(0, Agents).Select(i => new PicoAgent(Options(i, cluster), NullLoggerFactory.Instance, TimeProvider.System)).ToList();
        var running = agents.Select(agent => agent.RunAsync(stop.Token)).ToList();
        try
        {
            await Eventually.TrueAsync("all tunnels are there", Patience, async _ => (await CountAsync(cluster.Nodes)).Sum() >= Tunnels);
            var killed = cluster.Nodes[0];
            output.WriteLine($"Tunnels of each node: {string.Join(", ", await CountAsync(cluster.Nodes))}");

            var since = TimeProvider.System.GetTimestamp();
            await killed.Process.DisposeAsync();
            await Eventually.TrueAsync("all tunnels are there again", Patience, async _ => (await CountAsync(cluster.Nodes.Skip(1))).Sum() >= Tunnels);
            output.WriteLine($"{Tunnels} again {TimeProvider.System.GetElapsedTime(since).TotalSeconds:F1} s after the kill: {string.Join(", ", await CountAsync(cluster.Nodes.Skip(1)))}");

            await cluster.ReplaceAsync(killed);
            since = TimeProvider.System.GetTimestamp();
            await Eventually.TrueAsync($"no node is over {MostAboveMean} times the mean", Patience, async _ =>
                await CountAsync(cluster.Nodes) is var counts && counts.Sum() >= Tunnels && counts.Max() <= MostAboveMean * counts.Average());
            output.WriteLine($"{TimeProvider.System.GetElapsedTime(since).TotalSeconds:F1} s after its return: {string.Join(", ", await CountAsync(cluster.Nodes))}");
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(running);
            foreach (var agent in agents)
                await agent.DisposeAsync();
        }
    }

    private static Task<int[]> CountAsync(IEnumerable<ServerProcess> nodes) => Task.WhenAll(nodes.Select(ClusterProcesses.CountTunnelsAsync));

    private static AgentOptions Options(int number, ClusterProcesses cluster) => new()
    {
        Endpoints = [new() { Id = $"agent-{number}", Target = new ServiceTarget("127.0.0.1", 9) }],
        Servers = [.. cluster.Nodes.Select(node => node.Upstream)],
        GracePeriod = TimeSpan.Zero,
    };
}

using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.ProxyEndpoints;
using static Pico.IntegrationTests.ProxyEndpoints.SocksEcho;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A proxy endpoint's own port while agents or nodes of 0.2.0, which know no destination in OPEN, are in the way.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedProxyTests
{
    [Fact(Timeout = 900_000)]
    public async Task ProxyEndpoint_WithAnyMixOfOldAndNewAgents_IsServedAtOldAndNewNodes()
    {
        var released = await ReleasedPrograms.GetAsync(ReleasedPrograms.Third);
        await using var service = Start();
        await using var cluster = await NodesWithAPort.StartAsync(released);
        var (port, endpoint) = (cluster.Port, $"net/proxy://?allow=127.0.0.1:{service.Port}");
        var (oldNode, newNode) = (cluster.Nodes[0].Upstream, cluster.Nodes[1].Upstream);
        (Uri Node, Surroundings Version)[][] mixes =
        [
            [(newNode, released)],
            [(oldNode, Surroundings.Here)],
            [(newNode, Surroundings.Here)],
            [(newNode, released), (newNode, Surroundings.Here)],
        ];

        foreach (var mix in mixes)
        {
            var agents = Array.ConvertAll(mix, agent => AgentProcess.Launch(agent.Node, endpoint, agent.Version, "--connections", "1"));
            try
            {
                foreach (var agent in agents)
                    await agent.Process.WaitUntilAsync("it is ready", IsReady(agent), BackgroundProcess.StartPatience);
                foreach (var node in cluster.Nodes)
                {
                    await WaitUntilServedAsync(node, port, service.Port);
                    for (var i = 0; i < 10; i++)
                        Assert.Equal(Reply(0) + "hello", await ExchangeAsync(node.Proxy.Host, port, service.Port));
                    Assert.Equal(Reply(2), await ExchangeAsync(node.Proxy.Host, port, port: 1, data: ""));
                }
            }
            finally
            {
                foreach (var agent in agents)
                    await StopAsync(agent);
            }
        }
    }

    private static Func<CancellationToken, Task<bool>> IsReady(AgentProcess agent) => token => Readiness.IsOkAsync(new(agent.Admin, "/ready"), token);

    // In order, so that no node keeps the tunnel for a resume.
    private static async Task StopAsync(AgentProcess agent)
    {
        const int Sigterm = 15;
        await using (agent)
        {
            agent.Process.Signal(Sigterm);
            await agent.Process.WaitForExitAsync(TimeSpan.FromSeconds(60));
        }
    }
}

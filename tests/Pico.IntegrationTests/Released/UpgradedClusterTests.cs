using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Released;

/// <summary>A cluster of the first release becomes one of today's, node by node, while up to 500 exchanges a second go on.</summary>
[Collection(nameof(Alone))]
public sealed class UpgradedClusterTests(ITestOutputHelper output)
{
    [Fact(Timeout = 900_000)]
    public async Task Cluster_RolledFromTheReleaseToToday_LosesNothing()
    {
        await using var busy = await BusyCluster.StartAsync(await ReleasedPrograms.GetAsync(), "web,tcp", "web,tcp,solo");

        foreach (var node in busy.Cluster.Nodes)
        {
            node.Upgrade();
            await busy.Cluster.RestartAsync(node);
            await ClusterProcesses.WaitForTunnelsAsync([.. busy.Agents]);
        }

        await busy.Traffic.StopAsync();
        output.WriteLine(busy.Traffic.Log.ToString());
        Assert.True(busy.Traffic.Log.Failures.Count == 0, busy.Explain());
    }
}

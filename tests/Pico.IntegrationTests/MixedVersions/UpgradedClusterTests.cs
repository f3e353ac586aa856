using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A cluster of the last release is upgraded and rolled back, server by server, while its traffic goes on.</summary>
[Collection(nameof(Alone))]
public sealed class UpgradedClusterTests(ITestOutputHelper output)
{
    [Fact(Timeout = 900_000)]
    public async Task Cluster_UpgradedAndRolledBack_LosesNothing()
    {
        var old = await ReleasedPrograms.GetAsync();
        await using var busy = await BusyCluster.StartAsync(old, "web,tcp", "web,tcp,solo");

        foreach (var version in (Surroundings[])[Surroundings.Here, old])
        {
            foreach (var node in busy.Cluster.Nodes)
            {
                node.UseProgramsOf(version);
                await busy.Cluster.RestartAsync(node);
                await ClusterProcesses.WaitForTunnelsAsync([.. busy.Agents]);
            }
        }

        await busy.Traffic.StopAsync();
        output.WriteLine(busy.Traffic.Log.ToString());
        Assert.True(busy.Traffic.Log.Failures.Count == 0, busy.Explain());
    }
}

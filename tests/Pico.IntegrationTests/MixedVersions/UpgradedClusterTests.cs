using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A cluster of a release becomes one of today's, node by node, while its traffic goes on.</summary>
[Collection(nameof(Alone))]
public sealed class UpgradedClusterTests(ITestOutputHelper output)
{
    [Theory(Timeout = 900_000)]
    [MemberData(nameof(ReleasedPrograms.Releases), MemberType = typeof(ReleasedPrograms))]
    public async Task Cluster_RolledFromTheReleaseToToday_LosesNothing(string release)
    {
        await using var busy = await BusyCluster.StartAsync(await ReleasedPrograms.GetAsync(release), "web,tcp", "web,tcp,solo");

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

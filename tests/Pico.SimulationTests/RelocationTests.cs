using Pico.Simulation;

namespace Pico.SimulationTests;

/// <summary>A member that changes its advertised address continues as a later instance.</summary>
public sealed class RelocationTests
{
    private const int Nodes = 8;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(Nodes)]
    public void Members_ThatRelocateOnABadNetwork_KeepTheirValues_AndNobodyIsExpelled(int count)
    {
        for (var seed = 1; seed <= 20; seed++)
        {
            var cluster = new SimulatedCluster(seed);
            cluster.StartMany(Nodes);
            cluster.RunUntil(() => cluster.Running.Count == Nodes && cluster.IsConverged(), 30_000, "the cluster forms");
            var usual = cluster.Network.Conditions;
            cluster.Network.Conditions = NetworkConditions.Bad;

            foreach (var node in cluster.Running.Take(count))
            {
                var before = node.Life;
                node.Set("before", before.NodeId);
                node.Core.Relocate(node.Address);
                node.Set("after", before.NodeId);
                Assert.NotEqual(before, node.Life);
            }

            cluster.RunFor(10_000);
            cluster.Network.Conditions = usual;
            cluster.RunUntil(cluster.IsConverged, 30_000, "all know the later instances");
            cluster.VerifyValues();
            Assert.All(cluster.Running, node => Assert.Null(node.ExpelledFor));
        }
    }
}

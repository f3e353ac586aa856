using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Cluster.Balancing;

/// <summary>Tunnels that move between real nodes.</summary>
public sealed class RebalancingTests
{
    private static readonly TunnelHello Moving = new() { Id = "moving", Name = "test", IsMoving = true };

    [Fact]
    public async Task MovingTunnel_IsTakenOnlyByANodeThatIsNotAboveTheMean()
    {
        await using var cluster = await TestCluster.StartAsync(2);
        await using var one = await TestAgent.ConnectAsync(cluster[0]);
        await using var two = await TestAgent.ConnectAsync(cluster[0], new TunnelHello { Id = "agent-2" });
        await using var three = await TestAgent.ConnectAsync(cluster[0], new TunnelHello { Id = "agent-3" });
        // The status shows a load that has not arrived as 0, so the emptier node has a tunnel too.
        await using var four = await TestAgent.ConnectAsync(cluster[1], new TunnelHello { Id = "agent-4" });
        await cluster[0].StatusAsync(s => s.Nodes[1].Tunnels == 1);
        await cluster[1].StatusAsync(s => s.Nodes[1].Tunnels == 3);

        var refused = await Assert.ThrowsAsync<TunnelException>(() => TestAgent.ConnectAsync(cluster[0], Moving));
        await using var moved = await TestAgent.ConnectAsync(cluster[1], Moving);

        Assert.Equal(TunnelError.Rebalance, refused.Error);
        Assert.Equal("node-1", moved.Tunnel.Remote.Id);
    }
}

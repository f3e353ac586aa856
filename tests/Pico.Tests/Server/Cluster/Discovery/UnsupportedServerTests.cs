using Pico.Server.Cluster.Discovery;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Cluster.Discovery;

/// <summary>Servers upgrade only from 0.16.0.</summary>
public sealed class UnsupportedServerTests
{
    [Theory]
    [InlineData("pico/0.15.0", false, true)]
    [InlineData("pico/0.15.0", true, true)]
    [InlineData("pico/0.16.0-rc.1", false, false)]
    [InlineData("pico/0.16.0", true, false)]
    [InlineData("pico/1.0.0", false, false)]
    [InlineData("", false, false)]
    public async Task Server_BesideOneThatIsTooOld_StaysUnready_AndNamesTheStepBetween(string software, bool discoversPods, bool isPaused)
    {
        await using var old = new LinkedNode("old");
        await using var node = new LinkedNode("new", discovery: discoversPods ? new TestDiscovery("uid-new") : null, time: new TestClock());
        var lifecycle = node.Get<NodeLifecycle>();
        node.Get<RolloutGate>().Start(new("new", "uid-new"));
        node.Meet(old, place: "uid-old", software: software);
        Assert.Single(node.Get<PeerDirectory>().All).TcpProbe = TcpProbeResult.Connected;
        if (discoversPods)
            node.Get<DiscoveredNodes>().NoteListed();

        lifecycle.BeginListening();
        lifecycle.EndJoining();

        Assert.Equal(isPaused, !lifecycle.IsReady);
        Assert.Matches(isPaused ? @"^The rollout is paused: server old runs version 0\.15\.0.* to 0\.16\.0 first" : "^$", lifecycle.Obstacle ?? "");
    }

    [Fact]
    public void Server_ThatOnlyLingers_HoldsUpNobody()
    {
        var old = new GossipMember("old", "") { Software = "pico/0.15.0" };

        Assert.NotNull(RolloutRule.FindUnsupported([old]));
        Assert.Null(RolloutRule.FindUnsupported([old with { IsLingering = true }]));
    }
}

using Pico.Server.Auth;
using Pico.Server.Cluster;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Cluster.Discovery;

/// <summary>A server of 0.15.0 shows its ports to the controller without a token. Its successor needs the cluster's keys for that.</summary>
public sealed class ClosedStatusRolloutTests
{
    private const string Ports = "20000-20009";

    [Theory]
    [InlineData("pico/0.15.0", false, Ports, true)]
    [InlineData("pico/0.15.0", true, Ports, false)]
    [InlineData("pico/0.15.0", false, "", false)]
    [InlineData("pico/0.16.0", false, Ports, false)]
    public async Task Rollout_IsPaused_OnlyIfItWouldLockTheControllerOut(string oldSoftware, bool hasKeys, string servicePorts, bool isPaused)
    {
        var clock = new TestClock();
        await using var old = new LinkedNode("old");
        await using var node = new LinkedNode("new", discovery: new TestDiscovery("uid-new"), time: clock, configure: options =>
        {
            options.Admin.ControllerAccount = "pico/pico-controller";
            options.Proxy.ServicePorts = servicePorts;
            options.Upstream.PlatformKeys = _ => hasKeys ? Task.FromResult(new Accounts("key-1").Jwks) : throw new HttpRequestException("Forbidden");
        });
        await using var auth = node.Get<AuthGates>();
        await auth.StartAsync(TestContext.Current.CancellationToken);
        var (lifecycle, pods) = (node.Get<NodeLifecycle>(), node.Get<DiscoveredNodes>());
        node.Get<RolloutGate>().Start(new("new", "uid-new"));
        node.Meet(old, place: "uid-old", software: oldSoftware);
        Assert.Single(node.Get<PeerDirectory>().All).TcpProbe = TcpProbeResult.Connected;
        pods.Set(new("new", "uid-new", [], "", IsLeaving: false) { Revision = "new" });
        pods.Set(new("old", "uid-old", [], "", IsLeaving: false) { Revision = "old", IsReady = true });
        pods.NoteListed();

        lifecycle.BeginListening();
        lifecycle.EndJoining();

        Assert.Equal(isPaused, !lifecycle.IsReady);
        clock.Advance(new ClusterOptions().JoinTimeout);
        Assert.Matches(isPaused ? "^The rollout is paused: .*controller's token.*server.servicePorts.*Forbidden" : "^$", lifecycle.Obstacle ?? "");
    }
}

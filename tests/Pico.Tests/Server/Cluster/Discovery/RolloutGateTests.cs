using Pico.Server.Cluster;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Cluster.Discovery;

/// <summary>A new server whose watch of the pods is slow or down, in simulated time.</summary>
public sealed class RolloutGateTests : IAsyncDisposable
{
    private static readonly TimeSpan JoinTimeout = new ClusterOptions().JoinTimeout;
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(1);

    private readonly TestClock _clock = new();
    private readonly LinkedNode _node;

    public RolloutGateTests()
    {
        _node = new("new", discovery: new TestDiscovery("uid-new"), time: _clock);
        _node.Get<RolloutGate>().Start(new("new", "uid-new"));
        Lifecycle.BeginListening();
    }

    private NodeLifecycle Lifecycle => _node.Get<NodeLifecycle>();

    private DiscoveredNodes Pods => _node.Get<DiscoveredNodes>();

    private PeerNode Peer => Assert.Single(_node.Get<PeerDirectory>().All);

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public void List_ThatHangs_HoldsTheServerNoLongerThanItsJoinTimeout()
    {
        Lifecycle.EndJoining();
        Assert.Equal("The server is reading the list of server pods.", Lifecycle.Reason);

        _clock.Advance(JoinTimeout - Moment);
        Assert.True(Lifecycle is { IsReady: false, Obstacle: null });
        _clock.Advance(Moment);
        Assert.True(Lifecycle.IsReady);

        List();
        Assert.True(Lifecycle.IsReady);
    }

    [Fact]
    public void List_ThatHangs_DoesNotDelayALoneServer()
    {
        Assert.False(Lifecycle.IsReady);
        _clock.Advance(JoinTimeout);

        Lifecycle.EndJoining();

        Assert.True(Lifecycle.IsReady);
    }

    [Fact]
    public async Task List_ThatHangs_DoesNotDelayAServerThatHasJoinedAReadyOne()
    {
        await using var other = new LinkedNode("old");
        _node.Meet(other, place: "uid-old");
        Peer.TcpProbe = TcpProbeResult.Connected;

        Lifecycle.EndJoining();

        Assert.True(Lifecycle.IsReady);
    }

    [Fact]
    public async Task PendingProbe_IsPartOfJoining_AndOnlyItsFailureIsAnObstacle()
    {
        await using var other = new LinkedNode("old");
        _node.Meet(other, place: "uid-old");
        List();
        Lifecycle.EndJoining();
        Assert.False(Lifecycle.IsReady);

        _clock.Advance(JoinTimeout);
        Assert.True(Lifecycle is { IsReady: false, Obstacle: null, Reason: NodeLifecycle.JoiningReason });
        Peer.TcpProbe = TcpProbeResult.Failed;
        Assert.Contains("cannot connect to it over TCP", Lifecycle.Obstacle, StringComparison.Ordinal);
        Peer.TcpProbe = TcpProbeResult.Connected;
        Assert.True(Lifecycle.IsReady);
    }

    [Fact]
    public async Task PausedServer_KeepsItsCause_WhileANewMemberIsProbed()
    {
        List();
        Lifecycle.EndJoining();
        Assert.False(Lifecycle.IsReady);
        _clock.Advance(JoinTimeout);
        Assert.Contains("has not joined", Lifecycle.Obstacle, StringComparison.Ordinal);

        await using var other = new LinkedNode("old");
        _node.Meet(other, place: "uid-old");

        Assert.Contains("has not joined", Lifecycle.Obstacle, StringComparison.Ordinal);
    }

    [Fact]
    public void List_ThatFails_IsNotWaitedFor()
    {
        Lifecycle.EndJoining();
        Assert.False(Lifecycle.IsReady);

        Pods.NoteFailure();

        Assert.True(Lifecycle.IsReady);
    }

    [Fact]
    public void Server_ThatWaitedForTheApiServer_StillWaitsForTheList()
    {
        Lifecycle.HasPorts = static () => false;
        Lifecycle.EndJoining();
        Pods.NoteFailure();
        _clock.Advance(TimeSpan.FromHours(1));
        Assert.False(Lifecycle.IsReady);

        Lifecycle.HasPorts = static () => true;
        Assert.False(Lifecycle.IsReady);
        List();

        Assert.StartsWith("The rollout is paused", Lifecycle.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Hold_IsAnObstacle_OnlyAfterTheJoinTimeout_AndHasNoEndOfItsOwn()
    {
        List();
        Lifecycle.EndJoining();
        Assert.True(Lifecycle is { IsReady: false, Obstacle: null });

        _clock.Advance(JoinTimeout);
        Assert.StartsWith("The rollout is paused", Lifecycle.Obstacle, StringComparison.Ordinal);
        _clock.Advance(TimeSpan.FromDays(7));
        Assert.False(Lifecycle.IsReady);
    }

    [Fact]
    public void Hold_OutlastsShortOutagesOfTheWatch_ButNotALongOne()
    {
        List();
        Lifecycle.EndJoining();
        for (var outage = 0; outage < 2; outage++)
        {
            Pods.NoteListed();
            Pods.NoteFailure();
            _clock.Advance(RolloutGate.MaxListAge - Moment);
            Pods.NoteFailure();
            Assert.False(Lifecycle.IsReady);
        }

        _clock.Advance(Moment);

        Assert.True(Lifecycle.IsReady);
    }

    private void List()
    {
        Pods.Set(new("new", "uid-new", [], "", IsLeaving: false) { Revision = "new" });
        Pods.Set(new("old", "uid-old", [], "", IsLeaving: false) { Revision = "old", IsReady = true });
        Pods.NoteListed();
    }
}

using Pico.Gossip;
using Pico.Server.Cluster.Discovery;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Cluster.Discovery;

/// <summary>Server a, whose own pod and that of server b are listed as ready, in simulated time.</summary>
public sealed class MissingServersTests : IAsyncDisposable
{
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(1);

    private readonly TestClock _clock = new();
    private readonly LinkedNode _a;
    private readonly LinkedNode _b = new("b");

    public MissingServersTests()
    {
        _a = new("a", discovery: new TestDiscovery("uid-a"), time: _clock);
        _a.Get<MissingServers>().Start(new("a", "uid-a"));
        List("a");
        List("b");
        Pods.NoteListed();
    }

    private DiscoveredNodes Pods => _a.Get<DiscoveredNodes>();

    private IEnumerable<string> Missing => _a.Get<MissingServers>().Find().Select(static server => server.Name);

    public async ValueTask DisposeAsync()
    {
        await _a.DisposeAsync();
        await _b.DisposeAsync();
    }

    [Fact]
    public void ReadyPod_ThatIsNoMember_IsMissingAfterAMinute_UntilItJoins()
    {
        AssertMissingAfterAMinute();

        _a.Meet(_b, place: "uid-b");

        Assert.Empty(Missing);
    }

    [Fact]
    public void Member_ThatFails_IsMissingAMinuteLater()
    {
        _a.Meet(_b, place: "uid-b");
        _clock.Advance(TimeSpan.FromHours(1));

        _a.Observer.OnMemberDown(_b.Member, MemberDownReason.Failed);

        AssertMissingAfterAMinute();
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public void Pod_ThatIsUnreadyOrTerminating_IsNotMissing(bool isReady, bool isLeaving)
    {
        List("b", isReady, isLeaving);
        _clock.Advance(TimeSpan.FromHours(1));
        Assert.Empty(Missing);

        List("b");
        AssertMissingAfterAMinute();
    }

    [Fact]
    public void Pod_IsNotMissing_WhileTheWatchIsDown()
    {
        Pods.NoteFailure();
        _clock.Advance(MissingServers.Grace);
        Assert.Empty(Missing);

        Pods.NoteListed();
        Assert.Equal(["b"], Missing);
    }

    [Fact]
    public void Pod_OfAnotherDeployment_IsNotMissing()
    {
        Pods.Set(new("agent", "uid-agent", [], "", IsLeaving: false) { IsReady = true, Workload = "pico-agent" });

        AssertMissingAfterAMinute();
    }

    [Fact]
    public void Server_ThatFindsNoPodOfItsOwn_MissesNobody()
    {
        Pods.Remove("uid-a");
        _clock.Advance(MissingServers.Grace);

        Assert.Empty(Missing);
    }

    private void AssertMissingAfterAMinute()
    {
        _clock.Advance(TimeSpan.FromMinutes(1) - Moment);
        List("b"); // another change of the pod does not restart the minute
        Assert.Empty(Missing);
        _clock.Advance(Moment);
        Assert.Equal(["b"], Missing);
    }

    private void List(string name, bool isReady = true, bool isLeaving = false) => Pods.Set(new(name, $"uid-{name}", [], "", isLeaving) { IsReady = isReady });
}

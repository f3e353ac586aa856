using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Auth;
using Pico.Server.Cluster;
using Pico.Server.Cluster.Balancing;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Cluster.Balancing;

/// <summary>Which agents a node asks to move, and when; real tunnels, and loads of the other node that the test tells.</summary>
public sealed class RebalancerTests : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly TestClock _time = new();
    private readonly LinkedNode _here = new("node-a");
    private readonly LinkedNode _other = new("node-b");
    private readonly List<TunnelPair> _tunnels = [];
    private readonly Rebalancer _rebalancer;

    public RebalancerTests()
    {
        _rebalancer = new Rebalancer(
            _here.Get<AgentTunnels>(), _here.Get<PeerDirectory>(), _here.Get<NodeLifecycle>(), _here.Get<ClusterMetrics>(), _time, NullLogger<Rebalancer>.Instance);
        _here.Get<NodeLifecycle>().BeginListening();
        _here.Get<NodeLifecycle>().EndJoining();
        _here.Meet(_other);
    }

    public async ValueTask DisposeAsync()
    {
        _rebalancer.Dispose();
        foreach (var tunnel in _tunnels)
            await tunnel.DisposeAsync();
        await _here.DisposeAsync();
        await _other.DisposeAsync();
    }

    [Fact]
    public async Task Look_AboveTheMean_AsksAsManyAsAreTooManyAndNoMore()
    {
        await HoldAsync(6);
        Tell(0);
        _rebalancer.Start();

        Look(1);
        Assert.Equal(0, AskedCount()); // the first look comes after one to two intervals, and the second in a row counts
        Look(8);
        Assert.Equal(3, AskedCount()); // those that were asked count as gone
        var asked = await (await Task.WhenAny(Asked()).WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken));

        Assert.Equal(TunnelError.Rebalance, asked.Reason);
    }

    [Fact]
    public async Task Look_WithTunnelsThatWereMovedHere_AsksTheOthersFirst()
    {
        await HoldAsync(8, wereMoved: true);
        await HoldAsync(8);
        Tell(0);
        _rebalancer.Start();

        Look(10);

        Assert.Equal((8, 0), (AskedCount(), AskedCount(among: t => t.Connection.Remote.IsMoving)));
    }

    [Fact]
    public async Task Look_BeforeTheOtherNodesLoadIsHeard_AsksNobody()
    {
        await HoldAsync(4);
        _rebalancer.Start();

        Look(20);

        Assert.Equal(0, AskedCount());
    }

    [Fact]
    public async Task Look_WhenTheOtherNodeOrThisOneDrains_AsksNobody()
    {
        await HoldAsync(4);
        Tell(0);
        _here.Meet(_other, draining: true);
        _rebalancer.Start();
        Look(20);
        _here.Meet(_other);
        _here.Get<NodeLifecycle>().BeginDraining();
        Look(20);

        Assert.Equal(0, AskedCount());
    }

    [Fact]
    public async Task Look_WhenTheOtherNodeCannotGetReady_AsksNobody()
    {
        await HoldAsync(4);
        Tell(0);
        var facts = new NodeFacts(_other.Fingerprint, "test", "", Draining: false, "", null) { Obstacle = "It has no keys." };
        _here.Observer.OnValueSet(_other.Member, ".node"u8, facts.Encode());
        _rebalancer.Start();

        Look(20);

        Assert.Equal(0, AskedCount());
    }

    [Fact]
    public async Task HasRoom_ComparesWithTheMean()
    {
        await HoldAsync(2);
        Tell(2);
        Assert.True(_rebalancer.HasRoom);

        Tell(1);
        Assert.False(_rebalancer.HasRoom);
    }

    private void Look(int times)
    {
        for (var i = 0; i < times; i++)
            _time.Advance(Rebalancer.Interval);
    }

    private void Tell(int tunnels) => _here.Observer.OnValueSet(_other.Member, ".load"u8, new NodeLoad(tunnels).Encode());

    private async Task HoldAsync(int tunnels, bool wereMoved = false)
    {
        for (var i = 0; i < tunnels; i++)
        {
            _tunnels.Add(await TunnelPair.CreateAsync(isMoving: wereMoved));
            _here.Get<AgentTunnels>().Add(new TunnelRecord(_tunnels[^1].Server, VerifiedToken.Anonymous, 0, () => { }));
        }
    }

    private int AskedCount(Predicate<TunnelRecord>? among = null) => _here.Get<AgentTunnels>().All.Count(t => t.AskedToMoveAt is not null && among?.Invoke(t) != false);

    private IEnumerable<Task<(TunnelError Reason, string Message)>> Asked() => _tunnels.Select(t => t.ClientHandler.GoneAway.Task);
}

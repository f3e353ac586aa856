using System.Net;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Agent.Tunnels;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.Dialing;

/// <summary>An agent with the URLs of two clusters, east and west.</summary>
public sealed class TwoRegionsTests
{
    private const int East = 0, West = 1;

    private static readonly TunnelHello Hello = new() { Id = "agent" };

    private readonly TestClock _clock = new(PacedClock.Shared.GetUtcNow());

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 180_000)]
    public async Task Url_ThatIsDead_CostsAboutOneDialAMinuteAndOneLine_AndGetsItsTunnelBack()
    {
        await using var east = new TestNode("east");
        await using var west = new TestNode("west") { Answer = "502 Bad Gateway" };
        await using var spare = new TestNode("spare");
        using var log = new RecordingLogger();
        var options = Options([east.Url, west.Url, spare.Url], tunnels: 2);
        await using var agent = new RunningAgent(options, log, new SearchClock(_clock));
        var (atHome, _) = await east.NextTunnelAsync(Cancel);
        var (away, _) = await spare.NextTunnelAsync(Cancel);
        await west.Requests.Reader.ReadAsync(Cancel);

        var pauses = new List<double>();
        for (var look = 0; look < 8; look++)
        {
            pauses.Add(await LookAsync());
            await west.Requests.Reader.ReadAsync(Cancel);
        }

        Assert.InRange(pauses[0], 3, 7);
        Assert.All(pauses[4..], pause => Assert.InRange(pause, 45, 75));
        Assert.Single(log.Messages, line => line.Level >= Microsoft.Extensions.Logging.LogLevel.Warning && line.Message.Contains("502", StringComparison.Ordinal));
        Assert.False(away.Completion.IsCompleted);

        Assert.InRange(await _clock.WhenTimerAsync(typeof(TunnelSearch)), TimeSpan.FromSeconds(45), TimeSpan.FromSeconds(75));
        west.Answer = "101 Switching Protocols";
        await LookAsync();
        await west.NextTunnelAsync(Cancel);
        await away.Completion.WaitAsync(Cancel);
        Assert.False(atHome.Completion.IsCompleted);
        Assert.Equal(1, east.Requests.Reader.Count);
    }

    [Fact(Timeout = 180_000)]
    public async Task Node_ThatDrains_IsReplacedInItsOwnCluster_AlsoIfTheOtherAnswersFirst()
    {
        await using var east = await TestCluster.StartAsync(2, static options => options.GracePeriod = TimeSpan.FromMinutes(1));
        await using var west = await TestServer.StartAsync(static options => options.NodeId = "west");
        using var balancer = new TcpRelay(east[0].Server.UpstreamAddress);
        using var log = new RecordingLogger();
        await using var agent = new RunningAgent(Options([balancer.Url, new($"ws://{west.Server.UpstreamAddress}")], tunnels: 2), log);
        await east.KnowAsync("web", upstreams: 1);
        await west.StatusAsync(static status => status.Tunnels.Count == 1);

        var draining = east[0].Server.StopAsync(Cancel);
        await log.WaitForAsync("belongs to another cluster", TimeSpan.FromSeconds(60));
        balancer.Target = east[1].Server.UpstreamAddress;

        await east[1].StatusAsync(static status => status.Tunnels.Count == 1);
        await draining;
        Assert.Single((await west.StatusAsync()).Tunnels);
    }

    [Theory]
    [InlineData(2, 4, "0 1 0 1", "")]
    [InlineData(3, 2, "0 1", "2")]
    [InlineData(1, 2, "0 0", "")]
    public void Tunnels_HaveTheirHomesInTheOrderOfTheList(int servers, int tunnels, string expected, string spares)
    {
        var homes = new TunnelHomes(servers, tunnels);

        Assert.Equal((expected, spares), (string.Join(' ', Enumerable.Range(0, tunnels).Select(homes.HomeOf)), string.Join(' ', homes.Spares)));
    }

    [Fact]
    public void Replacement_LeavesAnotherClusterAlone_UntilItsOwnHasRefusedItManyTimes()
    {
        var (placement, draining) = (new TunnelPlacement(new(servers: 2, tunnels: 2), East), new ReplacedTunnel("east-1", East, IsMoving: false));
        var dials = new List<string>();

        for (var i = 0; i < 10; i++)
        {
            var (server, hello) = (placement.ChooseServers(draining)[0], placement.Ask(Hello, draining));
            dials.Add(hello.Replaces.Length == 0 ? "any" : $"{server}");
            placement.RecordRefusal(server == West ? TunnelError.NodeUnreachable : TunnelError.Draining, server, draining);
        }

        Assert.Equal("0 1 0 0 0 0 0 0 any any", string.Join(' ', dials));
    }

    [Fact]
    public void Tunnel_ThatItsClusterHasMoved_StaysThere_UntilItIsLost()
    {
        var placement = new TunnelPlacement(new(servers: 3, tunnels: 2), home: 0);

        placement.RecordTunnel(new ReplacedTunnel("node-0", Server: 0, IsMoving: true));
        Assert.False(placement.IsAway(server: 2));
        placement.RecordTunnel(replaced: null);
        Assert.True(placement.IsAway(server: 2));
    }

    [Fact(Timeout = 180_000)]
    public async Task Duplicate_LooksForAnotherNodeWithinSeconds_AndWithSeveralDials()
    {
        await using var first = new TestNode("node-1");
        await using var second = new TestNode("node-2");
        using var balancer = new TcpRelay(new IPEndPoint(IPAddress.Loopback, first.Port), TcpRelay.Secluded);
        await using var agent = new RunningAgent(Options([balancer.Url], tunnels: 2), time: new SearchClock(_clock));
        await first.NextTunnelAsync(Cancel);
        await first.NextTunnelAsync(Cancel);
        var dials = balancer.Passed;

        Assert.InRange(await LookAsync(), 3, 7);
        Assert.InRange(await _clock.WhenTimerAsync(typeof(TunnelSearch)), TimeSpan.FromSeconds(7), TimeSpan.FromSeconds(13));
        Assert.Equal(dials + 3, balancer.Passed);
        balancer.Target = new IPEndPoint(IPAddress.Loopback, second.Port);
        await LookAsync();

        await second.NextTunnelAsync(Cancel);
    }

    private static AgentOptions Options(Uri[] servers, int tunnels) => new()
    {
        Servers = servers,
        Connections = tunnels,
        Endpoints = EndpointSpecParser.Parse(["web/1"], []),
        ServerConnectTimeout = TimeSpan.FromMinutes(1),
        GracePeriod = TimeSpan.Zero,
    };

    /// <summary>Lets the pause before the next look pass, and gives its seconds.</summary>
    private async Task<double> LookAsync()
    {
        var pause = await _clock.ElapseAsync(typeof(TunnelSearch));
        Assert.InRange(pause, TimeSpan.Zero, TimeSpan.FromMinutes(2));
        return pause.TotalSeconds;
    }

    /// <summary>
    /// The paced clock, except for the pauses that the loop of <see cref="TunnelSearch"/> makes between its looks.
    /// So minutes between looks can pass without a keep-alive that ends the tunnels.
    /// </summary>
    private sealed class SearchClock(TestClock looks) : DelegatingClock
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var isLook = TimerOwner.Find(callback).Type == typeof(TunnelSearch);
            return (isLook ? looks : PacedClock.Shared).CreateTimer(callback, state, dueTime, period);
        }
    }
}

using Pico.Server.Node;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Hosting;

/// <summary>A draining node sends its agents away a few at a time.</summary>
public sealed class GradualDrainTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Fact]
    public void Pace_OfTwentyAgentsWithTwoTunnels_TellsAllAtOnce() => Assert.Equal(40, DrainPace.CountDue(40, TimeSpan.Zero, Minute));

    [Theory]
    [InlineData(700, 55, 27.5, 3)]
    [InlineData(10_000, 55, 27.5, 37)]
    [InlineData(700, 3600, 33, 3)]
    [InlineData(700, 1, 0.5, 164)]
    [InlineData(700, 0, 0, 0)]
    [InlineData(700, -5, 0, 0)]
    public void Pace_OfManyTunnels_IsEven_AndEndsWithinHalfOfTheTime(int tunnels, int availableSeconds, double latestSeconds, int mostInATurn)
    {
        var available = TimeSpan.FromSeconds(availableSeconds);
        var elapsed = TimeSpan.Zero;
        var told = DrainPace.CountDue(tunnels, elapsed, available);
        Assert.Equal(availableSeconds > 0 ? DrainPace.AtOnce : tunnels, told);

        while (told < tunnels)
        {
            elapsed += DrainPace.Interval;
            var due = DrainPace.CountDue(tunnels, elapsed, available);
            Assert.InRange(due - told, 1, mostInATurn);
            told = due;
        }

        Assert.InRange(elapsed.TotalSeconds, 0, latestSeconds);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("nothing")]
    [InlineData("a closer deadline")]
    [InlineData("an expulsion")]
    [InlineData("a removal")]
    public async Task Agents_BeyondTheFirstDozens_WaitForTheirTurn_UnlessTheNodeMustHurry(string meanwhile)
    {
        var time = new TestClock();
        await using var server = await TestServer.StartAsync(time: time);
        var agents = await ConnectAsync(server, DrainPace.AtOnce + 10);
        var deadline = server.Get<NodeLifecycle>().Deadline;
        deadline.Begin(Minute);

        var telling = server.Get<TunnelAcceptor>().GoAwayAsync(Minute, Stop);

        await Eventually.TrueAsync(() => agents.Count(agent => agent.Handler.GoneAway.Task.IsCompleted) == DrainPace.AtOnce);
        Assert.False(telling.IsCompleted);
        var shortGrace = DrainDeadline.TimeToExit + (3 * DrainPace.Interval);
        if (meanwhile == "a closer deadline")
            deadline.Shorten(time.GetUtcNow() + shortGrace, shortGrace);
        if (meanwhile == "an expulsion")
            server.Get<NodeLifecycle>().Fail("The cluster has declared this node dead.");
        if (meanwhile == "a removal")
            server.Get<NodeLifecycle>().MarkRemoved("Its pod was deleted.");
        time.Advance(meanwhile == "nothing" ? TimeSpan.FromSeconds(1) : DrainPace.Interval);
        await telling.WaitAsync(TestContext.Current.CancellationToken);
        await LeaveWhenToldAsync(agents);
    }

    [Fact(Timeout = 180_000)]
    public async Task Stop_OfANodeWithAPeer_KeepsThePace()
    {
        await using var cluster = await TestCluster.StartAsync(2, options => options.GracePeriod = Minute);
        var agents = await ConnectAsync(cluster[0], DrainPace.AtOnce + 40);
        var start = PacedClock.Shared.GetTimestamp();

        var stopping = cluster[0].Server.StopAsync(TestContext.Current.CancellationToken);

        await LeaveWhenToldAsync(agents);
        Assert.InRange(PacedClock.Shared.GetElapsedTime(start), TimeSpan.FromSeconds(2), TimeSpan.MaxValue);
        await stopping;
    }

    [Theory(Timeout = 180_000)]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Session_AtANodeWithManyAgents_MovesAndIsNotCut(int clientsNode)
    {
        const int MoreAgents = DrainPace.AtOnce + 10;
        await using var scene = await LegScene.StartAsync(clientsNode);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        for (var started = 0; started < MoreAgents; started++)
            scene.StartAgent(scene.ForAgents.Url);
        await scene.Nodes[0].StatusAsync(status => status.Endpoints.Single().UpstreamCount == MoreAgents + 1);

        await scene.DrainAsync(0).WaitAsync(TestContext.Current.CancellationToken);

        await client.EchoAsync();
        Assert.Equal("moved", (await scene.FirstLineAsync(clientsNode)).Error);
        await scene.Log.WaitForAsync("all work finished. Long-lived connections closed: 0 active", TimeSpan.FromSeconds(30));
    }

    private static async Task<List<TestAgent>> ConnectAsync(TestServer server, int count)
    {
        List<TestAgent> agents = [];
        for (var number = 0; number < count; number++)
            agents.Add(await TestAgent.ConnectAsync(server, new() { Id = $"agent-{number}", Name = "agent", Software = "test/1" }));
        await Eventually.TrueAsync(() => server.Get<AgentTunnels>().Count == count);
        return agents;
    }

    private static async Task LeaveWhenToldAsync(List<TestAgent> agents)
    {
        foreach (var agent in agents)
        {
            await agent.Handler.GoneAway.Task.WaitAsync(Stop);
            await agent.DisposeAsync();
        }
    }
}

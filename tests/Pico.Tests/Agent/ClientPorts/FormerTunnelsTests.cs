using Pico.Agent.ClientPorts;
using Pico.Agent.Memory;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Agent.ClientPorts;

/// <summary>The tunnels that a forwarder's former tokens leave behind.</summary>
public sealed class FormerTunnelsTests
{
    private const string Moved = "resumed through";

    [Fact]
    public void Plan_Of128MiB_HoldsAtLeast200() => Assert.InRange(new MemoryPlan(96 << 20, IsLimited: true).FormerTunnels, 200, 300);

    [Theory]
    [InlineData(0, 9)]
    [InlineData(50, 6)]
    public async Task Tunnels_WhoseStreamsCannotMove_CountInThePlan_AndTheLongestIdleEndsWhenItIsFull(int connections, int tunnels)
    {
        var (plan, clock) = (new MemoryPlan(12 << 20, IsLimited: true), new TestClock());
        var room = new StreamRoom(plan);
        using var taken = room.Take(connections * MemoryPlan.StreamBytes);
        var free = room.FreePlaces;
        using var log = new RecordingLogger();
        using var sessions = new SessionKeeper(TunnelOptions.Default, clock);
        var former = new FormerTunnels(new(plan, room, sockets: null), sessions, () => room.FreePlaces, clock, log);
        var open = new List<(TunnelPair Pair, TunnelStream Stream)>();
        while (open.Count < tunnels)
            await RenewAsync();
        Assert.Equal(free - (open.Count * MemoryPlan.FormerTunnelBytes / MemoryPlan.StreamBytes), room.FreePlaces);
        Assert.Empty(log.Messages);

        await open[0].Stream.AsStream().EchoAsync();
        await RenewAsync();

        Assert.Equal(open[1], Assert.Single(open, known => known.Pair.Client.End is not null));
        Assert.Contains("idle longest", Assert.Single(log.Messages).Message, StringComparison.Ordinal);
        foreach (var (pair, _) in open)
            await pair.DisposeAsync();
        await Eventually.TrueAsync(() => room.FreePlaces == free);

        async Task RenewAsync()
        {
            var pair = await TunnelPair.CreateAsync();
            pair.ServerHandler.Serve = Fixtures.Server.TestAgent.EchoAsync;
            open.Add((pair, await pair.Client.OpenAsync(new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp }, Stop)));
            clock.Advance(TimeSpan.FromHours(1));
            former.Add(pair.Client);
        }
    }

    /// <summary>The second token permits the endpoint only by a pattern, which does not reach a private one.</summary>
    [Theory]
    [InlineData("ann", LegScene.Endpoint, true)]
    [InlineData("ann", "acme-*", false)]
    [InlineData("ann", "other-db", false)]
    [InlineData("bob", LegScene.Endpoint, false)]
    public async Task Move_ToTheNewestToken_CostsTheSessionNothing_AlsoIfThatDoesNotAdmitIt(string subject, string endpoint, bool moves)
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        var port = scene.Forward(scene.Jwt());
        await using var client = await LegScene.OpenAsync(port);
        var session = Assert.Single(scene.SessionsOf(port).All);
        var first = session.Tunnel;
        scene.WriteToken(port, scene.Jwt(subject, "second", endpoint));

        // The offers come to an end, because each further move would restart the session's idle time-out.
        await Eventually.TrueAsync(() =>
        {
            session.Legs.OfferMove(isUrgent: false);
            return !session.Legs.NeedsLeg;
        });

        await client.EchoAsync();
        Assert.Equal(moves, session.Tunnel != first);
    }

    [Fact]
    public async Task Renewals_MoveNothing_UntilMoreThan64TunnelsAreLeft()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 0);
        var port = scene.Forward(scene.Jwt());
        List<Stream> pool = [await LegScene.OpenAsync(port)];
        var oldest = Assert.Single(scene.SessionsOf(port).All).Tunnel;

        while (pool.Count <= 64)
            await RenewAsync();
        Assert.Equal(65, scene.SessionsOf(port).All.DistinctBy(session => session.Tunnel).Count(session => !session.Legs.NeedsLeg));
        await RenewAsync();

        await Eventually.TrueAsync(() => oldest.Completion.IsCompleted);
        await scene.Log.WaitForAsync(Moved, TimeSpan.FromMinutes(1));
        foreach (var connection in pool)
            await connection.EchoAsync();
        Assert.Single(scene.Log.Messages, line => line.Message.Contains(Moved, StringComparison.Ordinal));
        Assert.Equal((pool.Count, 0), (scene.Served, scene.Ended));
        pool.ForEach(connection => connection.Dispose());

        async Task RenewAsync()
        {
            scene.WriteToken(port, scene.Jwt(id: $"token-{pool.Count}"));
            pool.Add(await LegScene.OpenAsync(port));
        }
    }
}

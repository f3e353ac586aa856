using System.Net.Sockets;
using System.Text.RegularExpressions;
using Pico.Server.Limits.Memory;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Relays.Legs;

/// <summary>A session between a real forwarder and a real agent outlives the nodes on its way. The agent begins at node 0.</summary>
public sealed class SurvivalTests
{
    [Theory(Timeout = 180_000)]
    [InlineData(0, 0)]
    [InlineData(1, 0)]
    [InlineData(1, 1)]
    public async Task Session_WhoseNodeDrains_Moves_AndItsLegsShareAnId(int clientsNode, int drained)
    {
        await using var scene = await LegScene.StartAsync(clientsNode);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        var served = scene.Served;
        var id = Assert.Single(await scene.ConnectionsAsync(clientsNode)).Session;
        Assert.Matches("^[0-9a-f]{16}$", id);

        await scene.DrainAsync(drained);

        await client.EchoAsync();
        Assert.Equal((id, "moved"), await scene.FirstLineAsync(clientsNode));
        Assert.Equal(id, Assert.Single(await scene.ConnectionsAsync(LegScene.Spare)).Session);
        await scene.Log.WaitForAsync("all work finished. Long-lived connections closed: 0 active", TimeSpan.FromSeconds(30));
        await EndInOrderAsync(client);
        Assert.Equal(served, scene.Served);
        var lastNode = drained == clientsNode ? LegScene.Spare : clientsNode;
        using var metrics = await scene.Nodes[lastNode].AdminAsync("/metrics");
        Assert.Matches("""pico_session_resumes_total\{[^}]*result="resumed"[^}]*\} 1\b""", await metrics.Content.ReadAsStringAsync(Stop));
    }

    [Theory(Timeout = 180_000)]
    [InlineData(0, 0)]
    [InlineData(1, 0)]
    [InlineData(1, 1)]
    public async Task Session_WhoseNodeIsLost_GoesOn_AndTheServiceSeesOneConnection(int clientsNode, int lost)
    {
        await using var scene = await LegScene.StartAsync(clientsNode);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        var served = scene.Served;

        await scene.LoseAsync(lost);

        await client.EchoAsync();
        if (lost == clientsNode)
            await scene.Log.WaitForAsync("waiting for a new route to their agent", TimeSpan.FromSeconds(30));
        await EndInOrderAsync(client);
        Assert.Equal(served, scene.Served);
        if (lost != clientsNode)
            Assert.Equal("node_lost", (await scene.FirstLineAsync(clientsNode)).Error);
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_WhoseAgentsNewServerIsFull_CountsAsLimited_AndResumesOnceThereIsRoom()
    {
        await using var scene = await LegScene.StartAsync(1);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        var others = TestLimits.FillMemory(scene.Nodes[LegScene.Spare], MemoryPriority.Connection);

        await scene.LoseAsync(0);

        await Eventually.TrueAsync(async () =>
        {
            using var metrics = await scene.Nodes[1].AdminAsync("/metrics");
            return Regex.IsMatch(await metrics.Content.ReadAsStringAsync(Stop), """pico_session_resumes_total\{[^}]*result="limited"[^}]*\} [1-9]""");
        });
        others.Release();
        await client.EchoAsync();
    }

    /// <summary>300 sessions, or 2,000 with PICO_TEST_FULL_SIZE.</summary>
    [Fact(Timeout = 180_000)]
    public async Task Sessions_AboveEveryLimitOfTheirNewNode_AllResume_AndCountThere()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1, configure: options =>
        {
            if (options.NodeId == $"node-{LegScene.Spare}")
                (options.Proxy.Limits.RequestsPerEndpoint, options.Proxy.Limits.RatePerEndpoint) = (2, 1);
        });
        var port = scene.Forward(scene.Account());
        var many = Environment.GetEnvironmentVariable("PICO_TEST_FULL_SIZE") is { Length: > 0 } ? 2000 : 300;
        List<NetworkStream> clients = [];
        while (clients.Count < many)
            clients.AddRange(await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => LegScene.OpenAsync(port))));

        var served = scene.Served;
        var began = PacedClock.Shared.GetTimestamp();
        await scene.LoseAsync(1);

        await Task.WhenAll(clients.Select(client => client.EchoAsync()));
        TestContext.Current.TestOutputHelper?.WriteLine($"{many} sessions answered after {PacedClock.Shared.GetElapsedTime(began).TotalSeconds:0.0} s.");
        await AssertTurnedAwayAsync(port);
        Assert.Equal(served, scene.Served);
        clients.ForEach(client => client.Dispose());
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_AmongManyThatCannotGoOn_DoesNotWaitForTheirTurns()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 0);
        var port = scene.Forward(scene.Account());
        var lost = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => LegScene.OpenAsync(port)));
        var served = scene.Served;
        await using var idle = await LegScene.OpenAsync(port);
        scene.ForAgents.Target = null;
        scene.ForAgents.Cut();
        await scene.LoseAsync(0);
        await scene.Log.WaitForAsync("to acme-db has not resumed yet", TimeSpan.FromSeconds(30));

        scene.ResetAtService(served);
        scene.ForAgents.Target = scene.Nodes[LegScene.Spare].Server.UpstreamAddress;

        await idle.EchoAsync();
        await Task.WhenAll(lost.Select(client => Assert.ThrowsAsync<IOException>(() => client.ReadAsync(new byte[1], Stop).AsTask())));
        Assert.DoesNotContain(scene.Log.Messages, static line => line.Message.Contains("no route to its other end", StringComparison.Ordinal));
        Array.ForEach(lost, static client => client.Dispose());
    }

    [Fact(Timeout = 180_000)]
    public async Task Resume_UnderATokensLimits_IsNotRefused_ButCounts()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        var token = scene.Jwt(claims: ""","maxStreams":1,"rateLimit":1""");
        await using var first = await HandMadeSession.BeginAsync(scene, node: 0, token);
        await using var second = await HandMadeSession.BeginAsync(scene, node: 1, token);

        var tunnel = await first.DialAsync(LegScene.Spare, token);
        Assert.Equal((StreamError.None, StreamError.None), (await first.AskAsync(tunnel), await second.AskAsync(tunnel)));

        await using var third = new HandMadeSession(scene);
        Assert.Equal(StreamError.TooManyStreams, await third.AskAsync(tunnel));
        await second.Leg.AsStream().EchoAsync();
    }

    [Theory(Timeout = 180_000)]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Session_WhoseRegistrationIsUnhealthy_StillMoves(int clientsNode)
    {
        await using var scene = await LegScene.StartAsync(clientsNode, settings: "?health=tcp&health-interval=1s");
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        scene.StopListening();
        await scene.Nodes.KnowAsync(LegScene.Endpoint, upstreams: 0);

        await scene.DrainAsync(clientsNode);

        await client.EchoAsync();
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_OfANodeWithoutOthers_OutlivesItsRestart()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 0);
        await scene.DrainAsync(1);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Jwt()));
        var served = scene.Served;
        await scene.Nodes[LegScene.Spare].Server.StopAsync(Stop);
        await scene.Nodes[0].StatusAsync(status => status.Nodes.All(node => node.Id == "node-0" || node.State is "left" or "failed"));

        await scene.Nodes[0].Server.StopAsync(Stop);
        await using var successor = await TestServer.StartAsync(scene.Configure, scene.Log, scene.Date);
        (scene.ForAgents.Target, scene.ForClients.Target) = (successor.Server.UpstreamAddress, successor.Server.ProxyAddress);

        await client.EchoAsync();
        Assert.Equal("node_stopped", (await scene.FirstLineAsync(0)).Error);
        Assert.Equal(served, scene.Served);
    }

    [Fact(Timeout = 180_000)]
    public async Task Forwarder_WhoseConnectionIsReset_LosesItsSession_AfterTheShortWait()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));

        scene.ForClients.Target = null;
        scene.ForClients.Cut();

        await Eventually.TrueAsync(() => scene.Ended == 1); // that gives up long before the minute of a lost node
        Assert.Equal("client_gone", (await scene.FirstLineAsync(1)).Error);
    }

    private static async Task EndInOrderAsync(NetworkStream client)
    {
        client.Socket.Shutdown(SocketShutdown.Send);
        Assert.Equal(0, await client.ReadAsync(new byte[1], Stop));
    }
}

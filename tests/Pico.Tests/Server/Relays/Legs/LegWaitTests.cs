using System.Net;
using Pico.Core.Customers;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Relays.Legs;

/// <summary>What a session between a real forwarder and a real agent waits for, and what ends it.</summary>
[Slow(OnlyWaits = true)]
public sealed class LegWaitTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(45);

    [Fact(Timeout = 180_000)]
    public async Task Session_OfTheOnlyAgent_OutlastsTheWaitOfItsTunnel()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));

        scene.ForAgents.Target = null;
        scene.ForAgents.Cut();
        await scene.Log.WaitForAsync("waiting for a new route to their agent", Patience);
        // The tries are at least a quarter of a second apart, so these take longer than the agent would wait for a forwarder.
        await Eventually.TrueAsync(() => scene.Log.Messages.Count(static line => line.Message.Contains("to acme-db has not resumed yet", StringComparison.Ordinal)) > 22);
        scene.ForAgents.Target = scene.Nodes[0].Server.UpstreamAddress;

        await client.EchoAsync();
    }

    [Theory(Timeout = 180_000)]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Session_WhoseAgentsConnectionIsClosed_EndsSoon_IfAnotherAgentServes(int otherAgentsNode)
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));

        scene.ForAgents.Target = null;
        scene.ForAgents.Cut();
        scene.StartAgent(new($"ws://{scene.Nodes[otherAgentsNode].Server.UpstreamAddress}"));

        await scene.Log.WaitForAsync("cannot continue: its endpoint is now served only by a different agent", Patience);
        await Assert.ThrowsAsync<IOException>(() => client.ExpectAsync("x"));
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_WhoseNodeStopsBeforeItsAgentHasAnother_Waits()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1, configure: options => options.GracePeriod = TimeSpan.FromSeconds(4));
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        scene.ForAgents.Target = null;

        await scene.Nodes[0].Server.StopAsync(Stop);
        scene.ForAgents.Target = scene.Nodes[LegScene.Spare].Server.UpstreamAddress;

        await client.EchoAsync();
    }

    [Theory(Timeout = 180_000)]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(1, true)]
    public async Task Session_FollowsItsAgentToANewSecret_AndThenOnlyThatCounts(int clientsNode, bool isAdopted)
    {
        await using var scene = await LegScene.StartAsync(clientsNode);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        var next = CustomerSecret.Create();

        if (isAdopted)
        {
            scene.Change(record => record with { Credentials = [.. record.Credentials, new(CustomerSecret.Hash(next))] });
            scene.WriteSecret(next);
        }
        else
        {
            await scene.WriteUnadoptedSecretAsync(next);
        }

        await scene.Log.WaitForAsync(isAdopted ? "now uses the new token" : "resumed through", Patience);
        scene.Change(record => record with { Credentials = [new(CustomerSecret.Hash(next))] });

        await scene.Nodes[0].StatusAsync(status => status.Tunnels.Count == (isAdopted ? 1 : 0));
        await client.EchoAsync();
        scene.Change(record => record with { Credentials = [new(new string('a', 64))] });
        await Assert.ThrowsAsync<IOException>(() => client.ExpectAsync("x").WaitAsync(Patience, PacedClock.Shared, Stop));
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_InATunnelThatStaysWithoutAConnection_FollowsItsAgentToAnother()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1, configure: options => options.Upstream.MinResumeTimeout = TimeSpan.FromMinutes(2));
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        // A server that knows nothing of the tunnel makes the agent give that up, while its node still waits.
        await using (var stranger = await TestServer.StartAsync(scene.Configure, time: scene.Date))
        {
            scene.ForAgents.Target = stranger.Server.UpstreamAddress;
            scene.ForAgents.Cut();
            await scene.Log.WaitForAsync("it cannot be resumed", Patience);
        }

        scene.ForAgents.Target = scene.Nodes[LegScene.Spare].Server.UpstreamAddress;

        await scene.Log.WaitForAsync("resumed through", Patience);
        await client.EchoAsync();
    }

    [Theory(Timeout = 180_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Session_OutlivesOneServerThatRefusesAValidCredential(bool isAgents)
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        var balancer = isAgents ? scene.ForAgents : scene.ForClients;
        var good = balancer.Target;
        await using var mistaken = new TestNode { Refuses = _ => (balancer.Target = good) is not null };

        balancer.Target = new IPEndPoint(IPAddress.Loopback, mistaken.Port);
        balancer.Cut();

        await client.EchoAsync();
        Assert.InRange(mistaken.Requests.Reader.Count, 1, int.MaxValue);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("refused", "HTTP 401")]
    [InlineData("two words", "does not contain a token")]
    public async Task NextToken_ThatIsOfNoUse_GivesNewConnectionsNothing_WhileSessionsKeepTheLastOne(string token, string reason)
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        var port = scene.Forward(scene.Account(), isSidecar: true);
        await using var client = await LegScene.OpenAsync(port);

        scene.WriteToken(port, token);
        await AssertTurnedAwayAsync(port);
        await scene.LoseAsync(1);

        await client.EchoAsync();
        await AssertTurnedAwayAsync(port);
        await scene.Log.WaitForAsync(reason, Patience);
        scene.WriteToken(port, scene.Account());
        await (await LegScene.OpenAsync(port)).DisposeAsync();
    }

    [Fact(Timeout = 180_000)]
    public async Task Agent_WhoseFileIsMalformed_KeepsItsSecretThroughARoll()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));

        scene.WriteSecret("two words");
        await scene.Log.WaitForAsync("The agent keeps using the previous token", Patience);
        await scene.LoseAsync(0);

        await client.EchoAsync();
    }

    [Fact(Timeout = 180_000)]
    public async Task Reset_ThatASilentNodeSwallows_StillReachesTheService_AndCountsAsNoResume()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        scene.TakeOut(1);
        scene.ForClients.Silence();

        client.Socket.Close(timeout: 0);

        await scene.Log.WaitForAsync("to acme-db has not resumed yet", TimeSpan.FromSeconds(20));
        await Eventually.TrueAsync(() => scene.Ended == scene.Served);
        using var metrics = await scene.Nodes[LegScene.Spare].AdminAsync("/metrics");
        Assert.DoesNotMatch("""pico_session_resumes_total\{[^}]*\} [1-9]""", await metrics.Content.ReadAsStringAsync(Stop));
    }

    [Fact(Timeout = 180_000)]
    public async Task Forwarder_WarnsOfItsTokensEnd_AndNamesItWhenARollCutsASession()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1, "{name: db, public: true}", configure: o => o.GracePeriod = TimeSpan.FromSeconds(4));
        // The nodes' date stands still, and they tolerate half a minute.
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Jwt(hours: 0)));
        await scene.Log.WaitForAsync("will be dropped if their server stops", Patience);

        scene.Date.Advance(TimeSpan.FromSeconds(31));
        await scene.DrainAsync(1);

        await scene.Log.WaitForAsync("Lost 1 open connection", TimeSpan.FromMinutes(1));
        var cut = scene.Log.Messages.First(static line => line.Message.Contains("Lost 1 open connection", StringComparison.Ordinal));
        Assert.Contains("expired", cut.Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task Forwarder_SaysThatTheAgentHasStopped()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));

        await scene.StopAgentAsync();

        await scene.Log.WaitForAsync("Lost 1 open connection to acme-db through node-1: its agent has stopped", Patience);
    }
}

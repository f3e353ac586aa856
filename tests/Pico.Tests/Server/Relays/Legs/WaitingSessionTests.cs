using System.Net;
using Pico.Core.Customers;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Relays.Legs;

/// <summary>A session waits for its forwarder, whose node has crashed. Meanwhile a node dismisses or refuses the agent.</summary>
[Slow(OnlyWaits = true)]
public sealed class WaitingSessionTests
{
    private const int ClientsNode = 1;

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Session_OfASuspendedOrDeletedCustomer_EndsAtItsService(bool isDeleted)
    {
        await using var scene = await LegScene.StartAsync(ClientsNode);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        var session = await CutOffForwarderAsync(scene);

        scene.Change(record => isDeleted ? null : record with { IsSuspended = true }, 0, LegScene.Spare);

        await Eventually.TrueAsync(() => scene.Ended == 1);
        Assert.Equal(StreamError.AccessWithdrawn, session.Error);
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_OfASuspendedCustomer_Ends_AlsoIfAnotherTunnelWaitsForItsNode()
    {
        await using var scene = await LegScene.StartAsync(ClientsNode);
        await UseTwoTunnelsAsync(scene);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        var session = await CutOffForwarderAsync(scene);
        scene.ForAgents.Target = null;
        scene.ForAgents.Cut();

        scene.Change(record => record with { IsSuspended = true }, 0, LegScene.Spare);

        await Eventually.TrueAsync(() => session.Error != StreamError.None);
        Assert.Equal(StreamError.AccessWithdrawn, session.Error);
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_WhoseAgentIsDismissedForAReplacedCredential_GoesOn()
    {
        await using var scene = await LegScene.StartAsync(ClientsNode);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        await CutOffForwarderAsync(scene);
        var former = Assert.Single(scene.Agent.Tunnels.Sessions);
        var next = CustomerSecret.Create();
        await scene.WriteUnadoptedSecretAsync(next);
        scene.ForAgents.Target = null; // the agent has tested the new secret, but gets no tunnel with it yet

        scene.Change(record => record with { Credentials = [new(CustomerSecret.Hash(next))] }, 0, LegScene.Spare);

        Assert.Equal(TunnelError.Unauthorized, (await former.Tunnel.Completion).Error);
        scene.ForAgents.Target = scene.Nodes[0].Server.UpstreamAddress;
        await AssertGoesOnAsync(scene, client);
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_WhoseAgentIsDismissedByOnlyOneOfItsNodes_GoesOn()
    {
        await using var scene = await LegScene.StartAsync(ClientsNode);
        await UseTwoTunnelsAsync(scene);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        await CutOffForwarderAsync(scene);
        var ends = Array.ConvertAll(scene.Agent.Tunnels.Sessions, static session => session.Tunnel.Completion);

        scene.Change(record => record with { Credentials = [new(new string('a', 64))] }, 0);

        Assert.Equal(TunnelError.Unauthorized, (await await Task.WhenAny(ends)).Error);
        await AssertGoesOnAsync(scene, client);
    }

    [Fact(Timeout = 180_000)]
    public async Task Session_WhoseAgentGetsOneServers401_GoesOn()
    {
        await using var scene = await LegScene.StartAsync(ClientsNode);
        await using var client = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        await CutOffForwarderAsync(scene);
        await using var mistaken = new TestNode { Refuses = _ => RefuseOnce() };

        scene.ForAgents.Target = new IPEndPoint(IPAddress.Loopback, mistaken.Port);
        scene.ForAgents.Cut();

        await mistaken.Requests.Reader.ReadAsync(Stop);
        await AssertGoesOnAsync(scene, client);

        bool RefuseOnce()
        {
            scene.ForAgents.Target = scene.Nodes[0].Server.UpstreamAddress;
            return true;
        }
    }

    private static async Task UseTwoTunnelsAsync(LegScene scene)
    {
        await scene.StopAgentAsync();
        scene.StartAgent(scene.ForAgents.Url, new Uri($"ws://{scene.Nodes[LegScene.Spare].Server.UpstreamAddress}"));
        await scene.Nodes.KnowAsync(LegScene.Endpoint, upstreams: 2);
    }

    /// <summary>Returns the agent's end of the session, once it has no leg.</summary>
    private static async Task<Session> CutOffForwarderAsync(LegScene scene)
    {
        var session = Assert.Single(scene.Agent.Sessions.All);
        scene.ForClients.Target = null;
        scene.ForClients.Hold();
        await scene.Nodes[ClientsNode].KillAsync();
        scene.ForClients.Cut();
        await Eventually.TrueAsync(() => session.Legs.IsWaiting);
        return session;
    }

    private static Task AssertGoesOnAsync(LegScene scene, Stream client)
    {
        scene.ForClients.Target = scene.Nodes[LegScene.Spare].Server.ProxyAddress;
        return client.EchoAsync();
    }
}

using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Fixtures.Server;

/// <summary>A forwarder's end of one session, which loses its leg and resumes only when the test says so, and with any token.</summary>
internal sealed class HandMadeSession(LegScene scene) : IAsyncDisposable
{
    private readonly List<TestAgent> _clients = [];

    /// <summary>What the next resume says.</summary>
    public SessionTicket Ticket { get; set; } = new() { Secret = 4711 };

    /// <summary>The last leg.</summary>
    public TunnelStream Leg { get; private set; } = null!;

    /// <summary>Begins a session at <paramref name="node"/>, and uses it once.</summary>
    public static async Task<HandMadeSession> BeginAsync(LegScene scene, int node, string token)
    {
        var session = new HandMadeSession(scene);
        Assert.Equal(StreamError.None, await session.AskAsync(await session.DialAsync(node, token)));
        await session.Leg.AsStream().ExpectAsync("hello");
        await session.Leg.AsStream().EchoAsync();
        var answer = session.Leg.Leg!.Ticket;
        session.Ticket = session.Ticket with { Number = answer.Number, Agent = answer.Agent, FirstToken = answer.FirstToken, Taken = 9, From = 4 };
        return session;
    }

    /// <summary>A forwarder's tunnel to <paramref name="node"/>.</summary>
    public async Task<TunnelConnection> DialAsync(int node, string token)
    {
        _clients.Add(await TestAgent.ConnectAsync(scene.Nodes[node].Server.ProxyAddress, path: "/pico/v1/forward", token: token));
        return _clients[^1].Tunnel;
    }

    /// <summary>Ends the leg but not the session, and waits until the agent and all nodes know that.</summary>
    public async Task LoseLegAsync()
    {
        Leg.Abort(StreamError.Cancelled);
        await Eventually.TrueAsync(async () => (await scene.ConnectionsAsync(0)).Count == 0);
        // That list is of the client's node. The agent's node may still carry the leg, and would end the session if access changed now.
        await Eventually.TrueAsync(() => scene.Agent.Tunnels.SessionTable.Waiting > 0);
    }

    /// <summary>Asks for a leg, and gives the refusal.</summary>
    public async Task<StreamError> AskAsync(TunnelConnection tunnel, string endpoint = LegScene.Endpoint)
    {
        Ticket = Ticket with { Attempt = Ticket.IsResume ? Ticket.Attempt + 1 : 0 };
        try
        {
            Leg = await tunnel.OpenAsync(new StreamOpen { EndpointId = endpoint, Protocol = EndpointProtocol.Tcp, Session = Ticket }, Stop);
            return StreamError.None;
        }
        catch (StreamException refusal)
        {
            return refusal.Error;
        }
    }

    /// <summary>The same on a new tunnel.</summary>
    public async Task<StreamError> AskAsync(int node, string token) => await AskAsync(await DialAsync(node, token));

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients)
            await client.DisposeAsync();
    }
}

using System.Buffers;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Resuming;
using Pico.Tunnel.Sessions;

namespace Pico.Tests.Tunnel.Sessions;

/// <summary>Both ends of a session. Each leg has a real tunnel over a <see cref="Wire"/> of its own, and the clock stands still.</summary>
internal sealed class SessionPair : IAsyncDisposable
{
    private static readonly SessionTicket Name = new() { Secret = 7, Number = 1, Agent = "agent-1" };

    private readonly List<TunnelPair> _tunnels = [];

    private SessionPair(long budget)
    {
        ForwarderKeeper = new(TunnelOptions.Default with { ReplayBudget = new ReplayBudget(budget) }, Time);
        AgentKeeper = new(TunnelOptions.Default with { ReplayBudget = new ReplayBudget(budget) }, Time);
    }

    public TestClock Time { get; } = new();

    public SessionKeeper ForwarderKeeper { get; }

    public SessionKeeper AgentKeeper { get; }

    public Session Forwarder { get; private set; } = null!;

    public Session Agent { get; private set; } = null!;

    /// <summary>Begins a session, of which the agent knows that the forwarder has it.</summary>
    /// <param name="wire">Carries the first leg.</param>
    /// <param name="budget">What the logs of each end may hold.</param>
    public static async Task<SessionPair> CreateAsync(Wire wire, long budget = 16 * 1024 * 1024)
    {
        var pair = new SessionPair(budget);
        (pair.Forwarder, pair.Agent) = await pair.BeginAsync(wire);
        return pair;
    }

    /// <summary>Begins a session whose logs share the budgets of this pair.</summary>
    public async Task<(Session Forwarder, Session Agent)> BeginAsync(Wire wire)
    {
        var tunnel = await ConnectAsync(wire);
        var opening = tunnel.Server.OpenAsync(TunnelPair.Tcp with { Session = new() { Secret = 3 } }, CancellationToken.None);
        var (first, _) = await tunnel.ClientHandler.Opened.Reader.ReadAsync();
        first.Accept(Name);
        var agent = new Session(first, AgentKeeper, peerRoom: 0, isAgent: true);
        var forwarder = new Session(await opening, ForwarderKeeper, peerRoom: 0, isAgent: false);
        await forwarder.WriteAsync(new byte[1]);
        await ReadAsync(agent, count: 1);
        return (forwarder, agent);
    }

    /// <summary>Takes <paramref name="count"/> bytes, or all up to the end.</summary>
    public static async Task<byte[]> ReadAsync(Session session, int count = int.MaxValue)
    {
        var bytes = new List<byte>();
        for (var isOver = false; !isOver && bytes.Count < count;)
        {
            var result = await session.ReadAsync();
            var taken = result.Buffer.Slice(0, Math.Min(result.Buffer.Length, count - bytes.Count));
            bytes.AddRange(taken.ToArray());
            isOver = result.IsCompleted && taken.Length == result.Buffer.Length;
            session.Advance(taken);
        }

        return [.. bytes];
    }

    /// <summary>Completes when <paramref name="condition"/> holds for the legs of <paramref name="session"/>.</summary>
    public static async Task WaitAsync(Session session, Func<SessionLegs, bool> condition)
    {
        for (var changed = session.Legs.Changed; !condition(session.Legs); changed = session.Legs.Changed)
            await changed;
    }

    /// <summary>The ticket of a try that is given up before it reaches the agent.</summary>
    public SessionTicket AskInVain()
    {
        var ticket = Forwarder.Legs.Ask(Name);
        Forwarder.Legs.EndAsking();
        return ticket;
    }

    /// <summary>One try of the forwarder's over <paramref name="wire"/>. Gives why it has failed, or <see cref="StreamError.None"/>.</summary>
    public async Task<StreamError> ResumeAsync(Wire wire)
    {
        var (leg, error) = await SendAsync(Forwarder.Legs.Ask(Name), wire);
        if (leg is not null)
            Forwarder.Legs.Resume(leg);
        Forwarder.Legs.EndAsking();
        return error;
    }

    /// <summary>Has the agent answer <paramref name="ticket"/> over <paramref name="wire"/>.</summary>
    public async Task<(TunnelStream? Leg, StreamError Error)> SendAsync(SessionTicket ticket, Wire wire)
    {
        try
        {
            var tunnel = await ConnectAsync(wire);
            tunnel.ClientHandler.Serve = async stream =>
            {
                var (_, open) = await tunnel.ClientHandler.Opened.Reader.ReadAsync();
                Agent.Legs.Answer(stream, open.Session!, Name);
            };
            return (await tunnel.Server.OpenAsync(TunnelPair.Tcp with { Session = ticket }, CancellationToken.None), StreamError.None);
        }
        catch (IOException e)
        {
            return (null, (e as StreamException)?.Error ?? StreamError.TunnelLost);
        }
    }

    public async ValueTask DisposeAsync()
    {
        ForwarderKeeper.Dispose();
        AgentKeeper.Dispose();
        foreach (var tunnel in _tunnels)
            await tunnel.DisposeAsync();
    }

    private async Task<TunnelPair> ConnectAsync(Wire wire)
    {
        var tunnel = await TunnelPair.CreateAsync(time: Time, transports: (wire.Client, wire.Server));
        tunnel.ClientHandler.AutoAccept = false;
        _tunnels.Add(tunnel);
        return tunnel;
    }
}

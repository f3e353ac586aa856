using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Agent.Forwarding;

/// <summary>The agent's ends of sessions, by their numbers. A resume finds its session here, and never leads to a service. Any thread.</summary>
/// <param name="agentId">The identity in the agent's HELLO, by which nodes find it again.</param>
/// <param name="keeper">What the sessions share.</param>
internal sealed class SessionTable(string agentId, SessionKeeper keeper) : IDisposable
{
    private readonly Dictionary<ulong, Entry> _entries = []; // its own lock
    private long _resumed;

    /// <summary>What the sessions share.</summary>
    public SessionKeeper Keeper => keeper;

    /// <summary>How many sessions have no leg now.</summary>
    public int Waiting
    {
        get
        {
            lock (_entries)
                return _entries.Values.Count(static entry => entry.Session.Legs.IsWaiting);
        }
    }

    /// <summary>How often a session has gone on over a new leg.</summary>
    public long Resumed => Interlocked.Read(ref _resumed);

    /// <summary>Accepts <paramref name="stream"/> as the first leg of a session. Pass the result to <see cref="EndAsync"/>.</summary>
    /// <param name="stream">The stream, not answered yet.</param>
    /// <param name="asked">The ticket of its OPEN.</param>
    /// <param name="running">Counts the session for the tunnel of its leg.</param>
    public Session Begin(TunnelStream stream, SessionTicket asked, RunningStream running)
    {
        var number = (ulong)Random.Shared.NextInt64(1, long.MaxValue);
        var name = new SessionTicket { Secret = SessionSecret.Create(), Number = number, Agent = agentId, Room = keeper.Room };
        // A resume can come only after the ACCEPT, and a round trip later. If it came sooner still, it would wait here.
        lock (_entries)
        {
            stream.Accept(name);
            var session = new Session(stream, keeper, asked.Room, isAgent: true);
            _entries[name.Number] = new Entry(session, name, asked.Secret, running);
            return session;
        }
    }

    /// <summary>Answers a stream whose ticket is a resume. A wrong secret gets the same answer as a wrong number, and changes nothing.</summary>
    /// <param name="stream">The stream, not answered yet.</param>
    /// <param name="asked">The ticket of its OPEN.</param>
    /// <param name="running">The streams of its tunnel.</param>
    public void Resume(TunnelStream stream, SessionTicket asked, RunningStreams running)
    {
        Entry? entry;
        lock (_entries)
            _entries.TryGetValue(asked.Number, out entry);
        if (stream.Error != StreamError.None)
        {
            stream.Abort(StreamError.Cancelled); // the try is given up, and the old leg may still work
        }
        else if (entry is null || !SessionSecret.AreEqual(entry.Client, asked.Secret))
        {
            stream.Refuse(StreamError.UnknownSession, "the agent has no such session");
        }
        else if (entry.Session.Legs.Answer(stream, asked, entry.Name))
        {
            Interlocked.Increment(ref _resumed);
            entry.Running.MoveTo(running);
        }
    }

    /// <summary>Forgets <paramref name="session"/>, whose service is done.</summary>
    public async ValueTask EndAsync(Session session)
    {
        await session.DisposeAsync();
        lock (_entries)
            _entries.Remove(session.Legs.Current.Leg!.Ticket.Number);
    }

    /// <summary>Resets the sessions that still wait.</summary>
    public void Dispose() => keeper.Dispose();

    /// <param name="Session">This end.</param>
    /// <param name="Name">What each ACCEPT says of it.</param>
    /// <param name="Client">The hash by which the first leg's node has named its client.</param>
    /// <param name="Running">Counts it for the tunnel of its leg.</param>
    private sealed record Entry(Session Session, SessionTicket Name, UInt128 Client, RunningStream Running);
}

using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Agent.Serving;

/// <summary>The agent's sessions, keyed by number. A resume looks up its session here, and never opens a new service connection. Thread-safe.</summary>
/// <param name="agentId">The identity in the agent's HELLO, by which nodes find it again.</param>
/// <param name="keeper">The state that all sessions share.</param>
internal sealed class SessionTable(string agentId, SessionKeeper keeper) : IDisposable
{
    private readonly Dictionary<ulong, Entry> _entries = []; // also serves as the lock
    private long _resumed;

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

    /// <summary>How many times sessions have resumed on a new leg.</summary>
    public long Resumed => Interlocked.Read(ref _resumed);

    /// <summary>Accepts <paramref name="stream"/> as the first leg of a session. Pass the result to <see cref="EndAsync"/>.</summary>
    /// <param name="stream">The stream, not answered yet.</param>
    /// <param name="asked">The ticket of its OPEN.</param>
    /// <param name="running">Counts the session for the tunnel of its leg.</param>
    public Session Begin(TunnelStream stream, SessionTicket asked, RunningStream running)
    {
        var number = (ulong)Random.Shared.NextInt64(1, long.MaxValue);
        var name = new SessionTicket { Secret = SessionSecret.Create(), Number = number, Agent = agentId, Room = keeper.Room };
        // ACCEPT is sent under the lock, so that even an immediate resume finds the entry.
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
            stream.Abort(StreamError.Cancelled); // this resume attempt was abandoned, and the old leg may still work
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

    /// <summary>Disposes of and removes <paramref name="session"/> after its service connection has ended.</summary>
    public async ValueTask EndAsync(Session session)
    {
        await session.DisposeAsync();
        lock (_entries)
            _entries.Remove(session.Legs.Current.Leg!.Ticket.Number);
    }

    /// <summary>Ends the sessions that have no leg, because the agent has lost its access. No node can tell them.</summary>
    public void WithdrawWaiting()
    {
        foreach (var session in keeper.All.Where(static session => session.Legs.IsWaiting))
            session.Abort(StreamError.AccessWithdrawn);
    }

    /// <summary>Resets the sessions that still wait for a new leg.</summary>
    public void Dispose() => keeper.Dispose();

    /// <param name="Session">The agent's end of the session.</param>
    /// <param name="Name">The ticket that identifies the session in each ACCEPT.</param>
    /// <param name="Client">The hash of the forwarder's secret and identity, from the first leg's ticket. A resume must match it.</param>
    /// <param name="Running">Counts the session in its current leg's tunnel.</param>
    private sealed record Entry(Session Session, SessionTicket Name, UInt128 Client, RunningStream Running);
}

using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Server.Relays.Legs;

/// <summary>
/// Keeps a session counted against its limits while its client has left it without a leg. No limit refuses a resume, so a client could else
/// park its sessions, open more, and resume them all. It knows only the sessions that have a limit of their own. Any thread.
/// </summary>
internal sealed class SessionPlaces(TimeProvider time)
{
    /// <summary>The agent's wait begins a moment after this node's.</summary>
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(string Agent, ulong Number), Place> _places = []; // its own lock

    /// <summary>A leg of <paramref name="session"/> begins, and counts by itself. Call <see cref="EndLeg"/> once for each call.</summary>
    /// <param name="session">Names the session.</param>
    /// <param name="countIn">Counts the session in once more, and gives what counts it out.</param>
    public void BeginLeg(SessionTicket session, Func<Action> countIn)
    {
        lock (_places)
        {
            if (!_places.TryGetValue(KeyOf(session), out var place))
                _places[KeyOf(session)] = place = new Place(countIn);
            (place.Legs, place.MayHaveLeft) = (place.Legs + 1, false);
            place.Free();
        }
    }

    /// <summary>A leg is over. If its session may come back at its client's will, it keeps its place for as long as its agent waits.</summary>
    /// <param name="session">Names the session.</param>
    /// <param name="end">How the leg has broken; null if it has ended in order.</param>
    public void EndLeg(SessionTicket session, LegBreak? end)
    {
        // A lost agent is not the client's doing, and its successor must find the places free.
        var wait = end is { IsClients: true } or { Code: StreamError.Moved }
            ? SessionWait.After(end.Code, tunnelEnd: null, silence: default, isConfirmed: true, isFirst: false, isAgent: true)
            : null;
        lock (_places)
        {
            _places[KeyOf(session)].Legs--;
            Settle(KeyOf(session), wait);
        }
    }

    /// <summary>Gives the answer of <paramref name="ask"/> to a resume. If its client gives that up, the agent may have accepted it, and waits anew.</summary>
    /// <param name="session">Names the session.</param>
    /// <param name="asked">The stream of the resume.</param>
    /// <param name="ask">Asks the agent. It never throws.</param>
    public async Task<ResumeResult> TryAsync(SessionTicket session, TunnelStream asked, Func<Task<ResumeResult>> ask)
    {
        Place? place;
        lock (_places)
            (place = _places.GetValueOrDefault(KeyOf(session)))?.Tries += 1;
        var result = await ask();
        if (place is null)
            return result;
        var isGivenUp = asked.Error != StreamError.None;
        lock (_places)
        {
            place.Tries--;
            place.MayHaveLeft |= isGivenUp;
            Settle(KeyOf(session), wait: null);
        }

        return result;
    }

    private static (string, ulong) KeyOf(SessionTicket session) => (session.Agent, session.Number);

    /// <summary>With the lock held. Keeps the place of a session without a leg for <paramref name="wait"/>, or forgets the session.</summary>
    private void Settle((string, ulong) key, TimeSpan? wait)
    {
        var place = _places[key];
        if (place.Legs > 0)
            return;
        if ((place.MayHaveLeft ? SessionWait.ForPath : wait) is { } length)
        {
            place.Kept ??= (place.CountIn(), time.CreateTimer(_ => Expire(key, place), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan));
            place.Kept.Value.Timer.Change(length + Slack, Timeout.InfiniteTimeSpan);
            place.MayHaveLeft = false;
        }
        else if (place is { Kept: null, Tries: 0 })
        {
            _places.Remove(key);
        }
    }

    private void Expire((string, ulong) key, Place place)
    {
        lock (_places)
        {
            if (place.Kept is null)
                return; // a leg has come just now
            place.Free();
            Settle(key, wait: null);
        }
    }

    private sealed class Place(Func<Action> countIn)
    {
        public Func<Action> CountIn => countIn;

        public int Legs { get; set; }

        public int Tries { get; set; }

        /// <summary>True after a try that was given up. However its leg ends then, the agent may not have heard of that.</summary>
        public bool MayHaveLeft { get; set; }

        public (Action CountOut, ITimer Timer)? Kept { get; set; }

        public void Free()
        {
            Kept?.Timer.Dispose();
            Kept?.CountOut();
            Kept = null;
        }
    }
}

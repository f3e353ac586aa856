using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Server.Relays.Legs;

/// <summary>
/// Keeps a session counted against its limits while its client has left it without a leg. These never refuse a resume, so a client could otherwise park its
/// sessions, open more, and resume them all. Only sessions with a token or endpoint limit keep a permit this way. Thread-safe.
/// </summary>
internal sealed class SessionPlaces(TimeProvider time)
{
    /// <summary>Extra time to count a disconnected session against its limits, because the agent starts awaiting a resume slightly after this node.</summary>
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(string Agent, ulong Number), Place> _places = []; // under its own lock

    /// <summary>
    /// Releases the permit held between legs of <paramref name="session"/>, because its new leg has its own permit. Pair each call with <see cref="EndLeg"/>.
    /// </summary>
    /// <param name="session">Names the session.</param>
    /// <param name="countIn">Takes another permit for the session, and returns the action that releases it.</param>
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

    /// <summary>
    /// Records a leg's end. If the client broke or replaced the leg, the session still counts against its limits while its agent awaits a resume.
    /// </summary>
    /// <param name="session">Names the session.</param>
    /// <param name="end">How the leg broke; null if it ended gracefully.</param>
    public void EndLeg(SessionTicket session, LegBreak? end)
    {
        // If the agent was lost, the session stops counting against its limits, so that the client can connect to the replacement agent.
        var wait = end is { IsClients: true } or { Code: StreamError.Moved }
            ? SessionWait.After(end.Code, tunnelEnd: null, silence: default, isConfirmed: true, isFirst: false, isAgent: true)
            : null;
        lock (_places)
        {
            _places[KeyOf(session)].Legs--;
            Settle(KeyOf(session), wait);
        }
    }

    /// <summary>
    /// Runs <paramref name="ask"/> for a resume. If the client cancels, the agent may already have accepted, and restarted its resume time-out.
    /// So the time for which the session counts against its limits restarts too.
    /// </summary>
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

    /// <summary>Holds a limit permit for a session without a leg for <paramref name="wait"/>, or forgets the session. The caller holds the lock.</summary>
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
                return; // a new leg has just released the permit that this timer was to release
            place.Free();
            Settle(key, wait: null);
        }
    }

    private sealed class Place(Func<Action> countIn)
    {
        public Func<Action> CountIn => countIn;

        public int Legs { get; set; }

        public int Tries { get; set; }

        /// <summary>True after a cancelled resume, which the agent may have accepted. The session then keeps a permit however its current leg ends.</summary>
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

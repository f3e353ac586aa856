using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Core;
using Pico.Core.Tasks;
using Pico.Tunnel;
using Pico.Tunnel.Ends;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;
using Pico.Tunnel.Splicing;

namespace Pico.Agent.ClientPorts.Sessions;

/// <summary>
/// Opens the next leg of a forwarder's session when its leg is lost. It also replaces a leg through a draining or silent node, which is called a move.
/// <code>
///   open a leg ─1▶ the session's agent accepts: done
///    ▲         ├─2▶ <see cref="SessionRules"/> says that the session or its access is gone: it ends, unless it still has a leg
///    └─────────┴─3─ no route to the agent yet: its sessions take turns retrying, until one succeeds
/// </code>
/// The session enforces its own time-out. After a reset by the client, attempts continue until the agent confirms that the session is gone. Thread-safe.
/// </summary>
/// <param name="sessions">What the forwarder's sessions share.</param>
/// <param name="session">The session.</param>
/// <param name="open">The OPEN of the first leg.</param>
/// <param name="name">Identifies the session to the agent.</param>
/// <param name="proof">The secret that the agent must repeat in each ACCEPT.</param>
/// <param name="logger">Where attempts are logged.</param>
internal sealed partial class SessionResumer(ForwardSessions sessions, Session session, StreamOpen open, SessionTicket name, UInt128 proof, ILogger logger)
{
    /// <summary>
    /// The longest random delay before a working leg is replaced, in milliseconds.
    /// It spreads the load, because a draining node asks all of its sessions to leave at once.
    /// </summary>
    private const int LongestSpread = 2000;

    /// <summary>
    /// The time-out for replacing a leg that still exists. Meanwhile the session's replay log frees no bytes, so other transfers may have to wait for memory.
    /// </summary>
    private static readonly TimeSpan LongestMove = TimeSpan.FromSeconds(10);

    /// <summary>After this many short-lived legs in a row, resumes back off, so that an agent cannot cause a busy loop.</summary>
    private const int MaxBriefLegs = 3;

    private static readonly TimeSpan BriefLeg = TimeSpan.FromSeconds(1);

    /// <summary>How long a RESET has to reach the agent before a resume checks that it arrived.</summary>
    private static readonly TimeSpan ResetHeadStart = TimeSpan.FromSeconds(1);

    /// <summary>The same if the RESET may wait behind the client's last bytes at two servers. A resume would overtake and discard them.</summary>
    private static readonly TimeSpan LastBytesHeadStart = ResetHeadStart + (2 * EndPair.LastBytesTimeout);

    private readonly SessionLegs _legs = session.Legs;
    private readonly (string Issuer, string Name)? _subject = sessions.Tunnel.Credential?.Subject;
    private int _requests;

    // Only RunAsync and its callees use these, one run at a time.
    private long? _legBegan = sessions.Time.GetTimestamp(); // null once PaceAsync has counted this leg
    private int _briefLegs;

    private bool AreLastBytesUnderWay =>
        session.HasDataInFlight && _legs.Current is { Error: StreamError.ServiceReset, Tunnel: { IsSilent: false, End: null } };

    /// <summary>Opens a new leg in the background, if the session needs one.</summary>
    public void Request()
    {
        if (Interlocked.Increment(ref _requests) == 1)
            BackgroundTask.Own(Task.Run(RunAsync), "resuming a session", _legs, static legs => legs.GiveUp("an internal error prevented its resumption"));
    }

    private async Task RunAsync()
    {
        for (var served = Volatile.Read(ref _requests); served > 0; served = Interlocked.Add(ref _requests, -served))
        {
            using var over = CancellationTokenSource.CreateLinkedTokenSource(sessions.Over);
            var resuming = ResumeAsync(over.Token);
            for (var changed = _legs.Changed; !resuming.IsCompleted && !_legs.IsOver; changed = _legs.Changed)
                await Task.WhenAny(resuming, changed);
            // Let a pending attempt finish. The agent may have accepted its leg, and can then learn of a reset only on that leg.
            await resuming.WaitAsync(SessionWait.ForEnd, sessions.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (resuming.IsFaulted)
                await resuming;
            await over.CancelAsync();
            await resuming.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            session.NoWaySince = null;
        }
    }

    private async Task ResumeAsync(CancellationToken over)
    {
        if (!_legs.NeedsLeg)
            return;
        if (_legs.Error != StreamError.None)
            await Task.Delay(AreLastBytesUnderWay ? LastBytesHeadStart : ResetHeadStart, sessions.Time, over);
        else if (!_legs.IsWaiting)
            await Task.Delay(TimeSpan.FromMilliseconds(Random.Shared.Next(Math.Min(sessions.Keeper.Count, LongestSpread) + 1)), sessions.Time, over);
        while (_legs.NeedsLeg)
        {
            if (_legs.IsWaiting && _legs.PeerReason is { } reason)
                sessions.RecordLoss(reason);
            await PaceAsync(over);
            var way = new ForwardSessions.Way(name.Agent, open.EndpointId, IsMove: !_legs.IsWaiting);
            var search = sessions.JoinSearch(way);
            try
            {
                if (!await TryInTurnsAsync(search, way.IsMove, over))
                    return;
            }
            finally
            {
                sessions.LeaveSearch(way);
            }
        }
    }

    private async Task PaceAsync(CancellationToken over)
    {
        if (_legBegan is not { } began)
            return;
        (_legBegan, _briefLegs) = (null, sessions.Time.GetElapsedTime(began) < BriefLeg ? _briefLegs + 1 : 0);
        if (_briefLegs > MaxBriefLegs)
            await Task.Delay(GrowingPause(_briefLegs - MaxBriefLegs), sessions.Time, over);
    }

    /// <summary>
    /// Retries until the session gets a leg, needs none, or loses the leg that it was trying to replace. Returns false if retrying cannot help.
    /// </summary>
    private async Task<bool> TryInTurnsAsync(AgentSearch search, bool isMove, CancellationToken over)
    {
        var turns = search.Turns;
        for (var count = 1; _legs.NeedsLeg && _legs.IsWaiting != isMove; count++)
        {
            turns.RecordDial();
            var noWaySince = session.NoWaySince ?? sessions.Time.GetTimestamp();
            if (!isMove)
                session.NoWaySince = noWaySince;
            var failure = await TryAsync(over);
            var code = failure is null ? StreamError.None : (failure as StreamException)?.Error ?? StreamError.TunnelLost;
            search.Record(code);
            // Replacing a leg (isMove) can fail while that leg still works. Then only these two codes mean that no node could reach the agent.
            var hasNoWay = failure is not null && (!isMove || code is StreamError.UnknownEndpoint or StreamError.Cancelled);
            session.NoWaySince = hasNoWay ? noWaySince : null;
            if (failure is null)
            {
                turns.Restart(); // 1
                return true;
            }

            var cause = Cause.Of(failure).TrimEnd('.');
            LogFailed(name.Number, open.EndpointId, cause);
            var isBehind = code == StreamError.SessionBehind;
            // If a different agent now serves the endpoint, give up only if the session's own agent has lost its tunnel to a live node (EndLost).
            // After a node's loss, the session's agent may just be slower to reconnect.
            var isVerdict = SessionRules.Of(code).IsVerdict || (search.IsAgentReplaced && _legs.Current.Error == StreamError.EndLost);
            if (isBehind || isVerdict)
                turns.Restart(); // a route exists, so wake the waiting sessions to get their own answers
            // If the credential is refused, a session that still has a leg retries slowly, because the token may be renewed before that leg ends.
            var isShutOut = failure is TunnelException { Error: var end } && SessionRules.IsVerdict(end);
            if (isVerdict || (isShutOut && !isMove)) // 2
            {
                if (!isMove)
                    GiveUp(code, (failure as TunnelException)?.Error, cause);
                return false;
            }

            if (!isBehind) // 3
                turns.RecordFailure();
            if (!_legs.NeedsLeg)
                return true; // an optional change of tunnel (OfferMove) gets only one attempt
            using var paused = CancellationTokenSource.CreateLinkedTokenSource(over);
            var pausing = isBehind
                ? Task.Delay(GrowingPause(count), sessions.Time, paused.Token)
                : turns.Plan(isHurried: () => !isShutOut).WaitAsync(paused.Token);
            // Stop pausing if the current leg is lost, so that the session does not queue behind sessions that still have a leg.
            for (var changed = _legs.Changed; !pausing.IsCompleted && _legs.IsWaiting != isMove; changed = _legs.Changed)
                await Task.WhenAny(pausing, changed);
            await paused.CancelAsync();
            over.ThrowIfCancellationRequested();
        }

        return true;
    }

    private void GiveUp(StreamError refusal, TunnelError? dial, string cause)
    {
        var decision = EndTable.EvaluateLastResume(refusal, dial, hasOtherSubject: sessions.Tunnel.Credential?.Subject != _subject);
        if (_legs.Error == StreamError.None) // the client may have reset the session first
            session.GivenUpFor = decision;
        _legs.GiveUp(decision == EndReason.OtherSubject
            ? "the forwarder's token has a different subject or issuer from the token that opened the connection"
            : cause);
    }

    /// <summary>Makes one attempt to open a leg. Returns the failure, or null if it succeeded or no leg is needed.</summary>
    private async Task<IOException?> TryAsync(CancellationToken over)
    {
        try
        {
            // A silent tunnel may recover while GetAsync dials its replacement, so check NeedsLeg again afterwards.
            await sessions.Tunnel.GetAsync(TimeSpan.MaxValue, isResume: true, over);
            if (!_legs.NeedsLeg)
                return null;
            var leg = await OpenAsync(_legs.Ask(name), over);
            if (leg.Leg?.Ticket is not { } answer || !SessionSecret.AreEqual(answer.Secret, proof))
            {
                await leg.DisposeAsync();
                return new StreamException(StreamError.UnknownEndpoint, "a different agent responded");
            }

            _legs.Resume(leg);
            _legBegan = sessions.Time.GetTimestamp();
            LogResumed(name.Number, open.EndpointId, leg.Tunnel.Remote.Id);
            return null;
        }
        catch (IOException e)
        {
            return e;
        }
        finally
        {
            _legs.EndAsking();
        }
    }

    private async Task<TunnelStream> OpenAsync(SessionTicket ticket, CancellationToken over)
    {
        using var timeout = new CancellationTokenSource(ticket.IsMove ? LongestMove : Timeout.InfiniteTimeSpan, sessions.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, over);
        try
        {
            return await sessions.Tunnel.OpenAsync(open with { Session = ticket }, either.Token);
        }
        catch (OperationCanceledException) when (!over.IsCancellationRequested)
        {
            throw new StreamException(StreamError.Cancelled, "its agent did not respond in time");
        }
    }

    private static TimeSpan GrowingPause(int count) =>
        DialRule.Default.Pause(Setback.NotKnown, count, elapsed: default, isHurried: true, Random.Shared.NextDouble());

    [LoggerMessage(3624, LogLevel.Debug, "Session {Session:x16} to {Endpoint} resumed through {Server}")]
    private partial void LogResumed(ulong session, string endpoint, string server);

    [LoggerMessage(3625, LogLevel.Debug, "Session {Session:x16} to {Endpoint} has not resumed yet: {Reason}")]
    private partial void LogFailed(ulong session, string endpoint, string reason);
}

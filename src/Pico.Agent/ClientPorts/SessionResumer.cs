using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Options;
using Pico.Tunnel;
using Pico.Tunnel.Ends;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// Finds the next leg for one session of a forwarder, whenever it has none, or that passes a node which drains or is silent:
/// <code>
///   open a leg ─1▶ the session's agent accepts: done
///    ▲         ├─2▶ <see cref="SessionRules"/> says that the session or its access is gone: it ends, unless it still has a leg
///    └─────────┴─3─ no way to the agent yet: the sessions to it take turns, until one gets through
/// </code>
/// The session ends by itself when it has waited for too long. One that its client has reset tries too, until its agent says that it is gone. Any thread.
/// </summary>
/// <param name="sessions">What the forwarder's sessions share.</param>
/// <param name="session">The session.</param>
/// <param name="open">What its first leg has asked for.</param>
/// <param name="name">Names it to the agent.</param>
/// <param name="proof">What only its agent can answer with.</param>
/// <param name="logger">Where tries are logged.</param>
internal sealed partial class SessionResumer(ForwardSessions sessions, Session session, StreamOpen open, SessionTicket name, UInt128 proof, ILogger logger)
{
    /// <summary>A node that drains asks all of its sessions at once. Their moves begin a millisecond apart, but within this many.</summary>
    private const int LongestSpread = 2000;

    /// <summary>While a move is under way, the log drops nothing, so other transfers may have to wait.</summary>
    private static readonly TimeSpan LongestMove = TimeSpan.FromSeconds(10);

    /// <summary>After so many brief legs in a row, the next one waits, so that no agent can spin a session.</summary>
    private const int MaxBriefLegs = 3;

    private static readonly TimeSpan BriefLeg = TimeSpan.FromSeconds(1);

    /// <summary>A reset gets this time to arrive before the agent is asked.</summary>
    private static readonly TimeSpan ResetHeadStart = TimeSpan.FromSeconds(1);

    private readonly SessionLegs _legs = session.Legs;
    private readonly (string Issuer, string Name)? _subject = sessions.Tunnel.Credential?.Subject;
    private int _requests;

    // Used by the one run of tries.
    private long? _legBegan = sessions.Time.GetTimestamp(); // null once the leg's life has been judged
    private int _briefLegs;

    /// <summary>The session may need a leg. Returns at once.</summary>
    public void Request()
    {
        if (Interlocked.Increment(ref _requests) == 1)
            _ = Task.Run(RunAsync).LogFaultAsync(logger, "resuming a session");
    }

    private async Task RunAsync()
    {
        for (var served = Volatile.Read(ref _requests); served > 0; served = Interlocked.Add(ref _requests, -served))
        {
            using var over = CancellationTokenSource.CreateLinkedTokenSource(sessions.Over);
            var resuming = ResumeAsync(over.Token);
            for (var changed = _legs.Changed; !resuming.IsCompleted && !_legs.IsOver; changed = _legs.Changed)
                await Task.WhenAny(resuming, changed);
            // The agent may have taken a try that is under way, and hears of a reset only on that leg.
            await resuming.WaitAsync(SessionWait.ForEnd, sessions.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
            await Task.Delay(ResetHeadStart, sessions.Time, over);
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

    /// <summary>Tries for as long as the session needs a leg in the same way. False if no try can help.</summary>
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
            // A move can fail while its leg works. Only these codes say that no node has got an answer from the agent.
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
            // Only a closed connection makes it likely that the agent was killed. After the loss of a node, it may just be slower than the other.
            var isVerdict = SessionRules.Of(code).IsVerdict || (search.IsAgentReplaced && _legs.Current.Error == StreamError.EndLost);
            if (isBehind || isVerdict)
                turns.Restart(); // there is a way, and each session has to get its own answer
            // A move goes on trying, slowly. Its token may be renewed before its leg ends.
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
                return true; // a move that was only offered is tried once
            using var paused = CancellationTokenSource.CreateLinkedTokenSource(over);
            var pausing = isBehind
                ? Task.Delay(GrowingPause(count), sessions.Time, paused.Token)
                : turns.Plan(isHurried: () => !isShutOut).WaitAsync(paused.Token);
            // A move that loses its leg meanwhile must not wait for the turns of other moves.
            for (var changed = _legs.Changed; !pausing.IsCompleted && _legs.IsWaiting != isMove; changed = _legs.Changed)
                await Task.WhenAny(pausing, changed);
            await paused.CancelAsync();
            over.ThrowIfCancellationRequested();
        }

        return true;
    }

    private void GiveUp(StreamError refusal, TunnelError? dial, string cause)
    {
        var decision = EndTable.JudgeLastResume(refusal, dial, hasOtherSubject: sessions.Tunnel.Credential?.Subject != _subject);
        if (_legs.Error == StreamError.None) // its client may have reset it first
            session.GivenUpFor = decision;
        _legs.GiveUp(decision == EndReason.OtherSubject ? "the forwarder's token has another subject or issuer than the one that opened it" : cause);
    }

    /// <summary>Null if the session needs no further try.</summary>
    private async Task<IOException?> TryAsync(CancellationToken over)
    {
        try
        {
            // A silent tunnel may be heard again while another is dialled.
            await sessions.Tunnel.GetAsync(TimeSpan.MaxValue, isResume: true, over);
            if (!_legs.NeedsLeg)
                return null;
            var leg = await OpenAsync(_legs.Ask(name), over);
            if (leg.Leg?.Ticket is not { } answer || !SessionSecret.AreEqual(answer.Secret, proof))
            {
                await leg.DisposeAsync();
                return new StreamException(StreamError.UnknownEndpoint, "another agent has answered");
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
            throw new StreamException(StreamError.Cancelled, "its agent has not answered in time");
        }
    }

    private static TimeSpan GrowingPause(int count) =>
        DialRule.Default.Pause(Setback.NotKnown, count, elapsed: default, isHurried: true, Random.Shared.NextDouble());

    [LoggerMessage(3624, LogLevel.Debug, "The session {Session:x16} to {Endpoint} goes on through {Server}")]
    private partial void LogResumed(ulong session, string endpoint, string server);

    [LoggerMessage(3625, LogLevel.Debug, "The session {Session:x16} to {Endpoint} has no new leg yet: {Reason}")]
    private partial void LogFailed(ulong session, string endpoint, string reason);
}

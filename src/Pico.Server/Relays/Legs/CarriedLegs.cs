using System.Collections.Concurrent;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Relays.Legs;

/// <summary>The legs of sessions that pass this node, those relayed for other nodes included. It tells them when this node or another goes.</summary>
internal sealed class CarriedLegs
{
    private readonly ConcurrentDictionary<LegJoin, byte> _legs = new();
    private readonly ServerMetrics _metrics;
    private readonly CancellationToken _stopped;
    private volatile bool _asksToMove;
    private volatile bool _stopsAlone;

    /// <summary>Follows the node's end.</summary>
    public CarriedLegs(NodeLifecycle lifecycle, ServerMetrics metrics, TimeProvider time)
    {
        (_metrics, _stopped, Places) = (metrics, lifecycle.Stopped, new SessionPlaces(time));
        _stopped.Register(() => Lose(_legs.Keys, EndCause.NodeStopped));
    }

    /// <summary>True once a tunnel that breaks is this node's own doing.</summary>
    public bool IsStopping => _stopsAlone || _stopped.IsCancellationRequested;

    /// <summary>The sessions that count here, although they may have no leg.</summary>
    public SessionPlaces Places { get; }

    /// <summary>Counts a leg that is judged, and not accepted yet. True if its session has a limit here, and so one of the <see cref="Places"/>.</summary>
    public bool CountIn(LegJoin leg)
    {
        if (leg.Relayed is { Link: null, Caller.Session.IsResume: true })
            _metrics.Resumed(leg.Break is null ? ResumeOutcome.Resumed : ResumeOutcome.Withdrawn);
        if (WithShare(leg.Relayed.CountInAgain, (leg.Upstream as LocalUpstream)?.Record?.Share) is not { } countIn)
            return false;
        Places.BeginLeg(leg.Answer, countIn);
        return true;
    }

    /// <summary>Adds an accepted leg. It is asked to move when this node goes, or when its agent's tunnel does before the result is disposed of.</summary>
    public CancellationTokenRegistration Add(LegJoin leg)
    {
        _legs.TryAdd(leg, 0);
        Interlocked.MemoryBarrier(); // either the hand-over finds this leg, or this finds the hand-over
        if (_asksToMove)
            leg.AskToMove();
        return (leg.Upstream as LocalUpstream)?.Record?.Moves.Follow(leg.AskToMove) ?? default;
    }

    /// <summary>The leg is over. <paramref name="hasPlace"/> is what <see cref="CountIn"/> has given.</summary>
    public void Remove(LegJoin leg, bool hasPlace)
    {
        _legs.TryRemove(leg, out _);
        if (hasPlace)
            Places.EndLeg(leg.Answer, leg.Break);
    }

    /// <summary>The draining node has sent its forwarders and agents away. It asks each session to move, also those that come later.</summary>
    /// <param name="isAlone">It has no others, and soon cuts its connections. The sessions are to wait for its next start.</param>
    public void HandOver(bool isAlone)
    {
        (_stopsAlone, _asksToMove) = (isAlone, !isAlone);
        if (isAlone)
            return;
        foreach (var leg in _legs.Keys)
            leg.AskToMove();
    }

    /// <summary>The node <paramref name="nodeId"/> is down. Its links may hang for longer than its sessions should. Returns at once.</summary>
    public void LosePeer(string nodeId)
    {
        var lost = _legs.Keys.Where(leg => leg.Passes(nodeId)).ToArray();
        if (lost.Length > 0)
            _ = Task.Run(() => Lose(lost, EndCause.None));
    }

    private static Func<Action>? WithShare(Func<Action>? countIn, TokenShare? share)
    {
        return share is null ? countIn : CountInBoth;

        Action CountInBoth()
        {
            share.EnterResumed();
            return countIn?.Invoke() + share.Exit;
        }
    }

    private static void Lose(IEnumerable<LegJoin> legs, EndCause cause)
    {
        foreach (var leg in legs.Where(static leg => !leg.IsEnding))
            leg.EndUnlessWithdrawn(new(StreamError.PathLost, cause));
    }
}

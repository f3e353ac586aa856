using System.Collections.Concurrent;
using Pico.Core.Tasks;
using Pico.Server.Cluster.Relaying;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Relays.Legs;

/// <summary>
/// Tracks the session legs through this node, including relayed ones.
/// When this node stops or a peer is lost, it ends them or asks their sessions to switch nodes.
/// </summary>
internal sealed class CarriedLegs
{
    private readonly ConcurrentDictionary<LegJoin, byte> _legs = new();
    private readonly ServerMetrics _metrics;
    private readonly CancellationToken _stopped;
    private volatile bool _asksToMove;
    private volatile bool _stopsAlone;

    /// <summary>Subscribes to the node's stop.</summary>
    public CarriedLegs(NodeLifecycle lifecycle, ServerMetrics metrics, TimeProvider time)
    {
        (_metrics, _stopped, Places) = (metrics, lifecycle.Stopped, new SessionPlaces(time));
        _stopped.Register(() => Lose(_legs.Keys, EndCause.NodeStopped));
    }

    /// <summary>True once this node is stopping, and so is itself the cause of broken tunnels.</summary>
    public bool IsStopping => _stopsAlone || _stopped.IsCancellationRequested;

    /// <summary>Keeps sessions counted against this node's limits between legs.</summary>
    public SessionPlaces Places { get; }

    /// <summary>
    /// Counts a leg after its access check and before its ACCEPT.
    /// Returns true if a limit applies to its session, which <see cref="Places"/> then keeps counted between legs.
    /// </summary>
    public bool CountIn(LegJoin leg)
    {
        if (leg.Relayed is { Link: null, Caller.Session.IsResume: true })
            _metrics.Resumed(leg.Break is null ? ResumeOutcome.Resumed : ResumeOutcome.Withdrawn);
        if (WithShare(leg.Relayed.CountInAgain, (leg.Upstream as LocalUpstream)?.Record?.Share) is not { } countIn)
            return false;
        Places.BeginLeg(leg.Answer, countIn);
        return true;
    }

    /// <summary>
    /// Tracks an accepted leg, whose session is asked to switch to a new leg when this node drains.
    /// Until the result is disposed of, the agent's tunnel can request that switch too.
    /// </summary>
    public CancellationTokenRegistration Add(LegJoin leg)
    {
        _legs.TryAdd(leg, 0);
        Interlocked.MemoryBarrier(); // either HandOverAsync sees this leg, or this method sees _asksToMove
        if (_asksToMove)
            leg.AskToMove();
        return (leg.Upstream as LocalUpstream)?.Record?.Moves.Follow(leg.AskToMove) ?? default;
    }

    /// <summary>Removes an ended leg. <paramref name="hasPlace"/> is the result of <see cref="CountIn"/>.</summary>
    public void Remove(LegJoin leg, bool hasPlace)
    {
        _legs.TryRemove(leg, out _);
        if (hasPlace)
            Places.EndLeg(leg.Answer, leg.Break);
    }

    /// <summary>Asks current and future sessions to move to another node. The drain calls this after sending forwarders away.</summary>
    /// <param name="isAlone">True if there is no other node. Sessions then do not move, but lose their legs and await this node's restart.</param>
    /// <param name="agentsTold">Completes when the last agent has been told to leave.</param>
    public async Task HandOverAsync(bool isAlone, Task agentsTold)
    {
        if (!agentsTold.IsCompleted)
        {
            // A session whose agent still waits at a draining node would retry in vain. It is asked when that agent has replaced its tunnel (see Add).
            foreach (var leg in _legs.Keys.Where(static leg => leg.Upstream is RemoteUpstream { Peer.IsDraining: false }))
                leg.AskToMove();
            await agentsTold;
        }

        (_stopsAlone, _asksToMove) = (isAlone, !isAlone);
        if (isAlone)
            return;
        foreach (var leg in _legs.Keys)
            leg.AskToMove();
    }

    /// <summary>
    /// Ends, in the background, the legs through the failed node <paramref name="nodeId"/>, because its links may hang longer than sessions should wait.
    /// </summary>
    public void LosePeer(string nodeId)
    {
        var lost = _legs.Keys.Where(leg => leg.Passes(nodeId)).ToArray();
        if (lost.Length > 0)
            BackgroundTask.Watch(Task.Run(() => Lose(lost, EndCause.None)), "moving sessions away from a lost server");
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

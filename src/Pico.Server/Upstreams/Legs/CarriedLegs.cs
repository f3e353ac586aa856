using System.Collections.Concurrent;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Upstreams.Tunnels;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams.Legs;

/// <summary>The legs of sessions that pass this node, those relayed for other nodes included. It tells them when this node or another goes.</summary>
internal sealed class CarriedLegs
{
    private readonly ConcurrentDictionary<LegJoin, byte> _legs = new();
    private readonly RawConnections _raw;
    private readonly CancellationToken _stopped;
    private volatile bool _asksToMove;
    private volatile bool _stopsAlone;

    /// <summary>Follows the node's end.</summary>
    public CarriedLegs(RawConnections raw, NodeLifecycle lifecycle, TimeProvider time)
    {
        (_raw, _stopped, Places) = (raw, lifecycle.Stopped, new SessionPlaces(time));
        _stopped.Register(() => Lose(_legs.Keys, EndCause.NodeStopped));
    }

    /// <summary>True once a tunnel that breaks is this node's own doing.</summary>
    public bool IsStopping => _stopsAlone || _stopped.IsCancellationRequested;

    /// <summary>The sessions that count here, although they may have no leg.</summary>
    public SessionPlaces Places { get; }

    /// <summary>Accepts the leg, and passes its bytes until it is over. <see cref="LegJoin.Break"/> then says how it has ended.</summary>
    /// <param name="leg">The leg.</param>
    /// <param name="firstToken">What its ACCEPT tells the forwarder of the session's first token.</param>
    /// <param name="idleTimeout">How long it may carry no bytes; zero: for ever.</param>
    /// <param name="countIn">If its client or endpoint has a limit here: counts the session once more, and gives what counts it out.</param>
    public async Task RunAsync(LegJoin leg, ReadOnlyMemory<byte> firstToken = default, TimeSpan idleTimeout = default, Func<Action>? countIn = null)
    {
        var tunnel = (leg.Upstream as LocalUpstream)?.Record;
        countIn = WithShare(countIn, tunnel?.Share);
        if (countIn is not null)
            Places.BeginLeg(leg.Answer, countIn);
        leg.Accept(firstToken);
        _legs.TryAdd(leg, 0);
        Interlocked.MemoryBarrier(); // either the hand-over finds this leg, or this finds the hand-over
        if (_asksToMove)
            leg.AskToMove();
        using var following = tunnel?.Moves.Follow(leg) ?? default;
        try
        {
            await _raw.SpliceAsync(leg.Client, leg.Service, idleTimeout, leg.Bytes, CancellationToken.None);
        }
        finally
        {
            _legs.TryRemove(leg, out _);
            if (countIn is not null)
                Places.EndLeg(leg.Answer, leg.Break);
        }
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

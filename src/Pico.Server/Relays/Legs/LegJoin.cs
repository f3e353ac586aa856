using Pico.Server.Errors;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Opening;
using Pico.Tunnel;
using Pico.Tunnel.Ends;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;

namespace Pico.Server.Relays.Legs;

/// <summary>How a leg has broken.</summary>
/// <param name="Code">The reset code for both sides.</param>
/// <param name="Cause">Why Pico ended the leg, if deliberately.</param>
/// <param name="IsClients">True if the break came from the forwarder's side.</param>
/// <param name="Reason">For the forwarder's log, if the code does not tell it.</param>
internal sealed record LegBreak(StreamError Code, EndCause Cause = EndCause.None, bool IsClients = false, string? Reason = null);

/// <summary>
/// Joins the two streams that form one leg of a session at this node. A <see cref="StreamSplice"/> relays their bytes as usual. This class forwards
/// PROGRESS in both directions, and chooses one reset code, which tells forwarder and agent whether to wait for another leg. Thread-safe.
/// </summary>
/// <param name="node">All legs of this node.</param>
/// <param name="client">The stream from the forwarder's side, not answered yet.</param>
/// <param name="relayed">Has the stream to the agent's side, whose ACCEPT had a ticket.</param>
/// <param name="time">The clock.</param>
internal sealed class LegJoin(CarriedLegs node, TunnelStream client, RelayedStream relayed, TimeProvider time) : RelayedConnection(client, relayed, time)
{
    private readonly TunnelStream _client = client;
    private CancellationTokenRegistration _following;
    private bool _hasPlace;
    private LegBreak? _break;
    private long _clientEnd;
    private long _serviceEnd;
    private long _takenByClient;
    private long _takenByService;

    /// <summary>The ticket of the agent's ACCEPT.</summary>
    public SessionTicket Answer => Stream.Leg!.Ticket;

    /// <summary>How the leg broke; null while it is intact.</summary>
    public LegBreak? Break => Volatile.Read(ref _break);

    /// <summary>True if the service has finished a transfer, whose last bytes have not reached the forwarder yet.</summary>
    public override bool HasLastBytes => Break is null && Volatile.Read(ref _takenByClient) < Volatile.Read(ref _serviceEnd);

    /// <summary>True if one of its streams has broken. It may still pass on what the service sent before.</summary>
    public bool IsEnding => _client.Error != StreamError.None || Stream.Error != StreamError.None;

    private LegSide ClientSide => Relayed.Link is null ? LegSide.Forwarder : LegSide.Peer;

    private LegSide ServiceSide => Upstream.Proximity == Proximity.Here ? LegSide.Agent : LegSide.Peer;

    /// <inheritdoc/>
    /// <remarks>The permission is checked before ACCEPT, so that a withdrawal reaches the forwarder as a refusal. PROGRESS is forwarded after ACCEPT.</remarks>
    public override void Accept(OpenStreams streams)
    {
        Watch(streams);
        _hasPlace = node.CountIn(this);
        _client.Accept(Answer with { FirstToken = Relayed.Note });
        var (asked, toClient, toService) = (Relayed.Caller.Session!, _client.Leg!, Stream.Leg!);
        var isAgents = ServiceSide == LegSide.Agent;
        toClient.LimitWindow(asked.Room, isAgentsTunnel: false);
        toService.LimitWindow(Answer.Room, isAgents);
        if (asked.Taken > 0)
            Farewell.RecordService(1); // the service sent data on an earlier leg, so do not treat it as having sent nothing
        toClient.OnProgress(progress =>
        {
            RaiseTo(ref _clientEnd, progress.End);
            RaiseTo(ref _takenByClient, progress.Taken);
            toService.Send(progress with { AsksToMove = false });
        });
        toService.OnProgress(progress =>
        {
            RaiseTo(ref _serviceEnd, progress.End);
            RaiseTo(ref _takenByService, progress.Taken);
            toClient.Send(isAgents ? progress with { AsksToMove = false } : progress); // only a node may ask the forwarder to switch legs
        });
        _following = node.Add(this);
    }

    /// <inheritdoc/>
    public override EndFacts CollectFacts(StreamError end, out EndCause decided)
    {
        // The half-closes of a session travel in PROGRESS, which the splice does not see.
        Farewell.RecordClient(bytes: 0, isEnd: Volatile.Read(ref _clientEnd) != 0);
        Farewell.RecordService(bytes: 0, isEnd: Volatile.Read(ref _serviceEnd) != 0);
        var how = Break;
        decided = how?.Cause ?? EndCause.None;
        return FactsOf(how?.Code ?? StreamError.None, how is { IsClients: true }, decided) with
        {
            IsSession = true,
            // An agent can stop as soon as its session is complete, before the forwarder's FIN has passed this node.
            IsComplete = HasTakenEnd(ref _takenByClient, ref _serviceEnd) && HasTakenEnd(ref _takenByService, ref _clientEnd),
            IsAgentGone = how is { Code: StreamError.ServiceReset, IsClients: false, Reason: not null }, // a node adds a Reason when the agent is gone
        };
    }

    /// <summary>True if one of its streams is on a link with the node <paramref name="nodeId"/>.</summary>
    public bool Passes(string nodeId) => Relayed.Link?.NodeId == nodeId || (ServiceSide == LegSide.Peer && Stream.Tunnel.Remote.Id == nodeId);

    /// <summary>Asks the forwarder to go on over another leg.</summary>
    public void AskToMove() => _client.Leg!.Send(new SessionProgress(0, AsksToMove: true));

    /// <summary>Resets both streams with <paramref name="why"/>. If access was withdrawn meanwhile, that cause is sent instead.</summary>
    public void EndUnlessWithdrawn(LegBreak why)
    {
        // Withdrawing access can close the tunnel before this leg is notified, so check the permission here.
        var isOpen = Break is null && EndCauses.Of(why.Code) == EndCause.None;
        End(isOpen && Permission?.FindCause() is { } cause and not EndCause.None ? Withdrawn(cause) : why);
    }

    /// <inheritdoc/>
    protected override void Withdraw(EndCause cause) => End(Withdrawn(cause));

    /// <inheritdoc/>
    protected override void Leave()
    {
        _following.Dispose();
        node.Remove(this, _hasPlace);
        base.Leave();
    }

    /// <inheritdoc/>
    protected override StreamError ErrorOf(ISpliceEnd side) => side == _client ? BreakOf(_client, ClientSide).Code : BreakOf(Stream, ServiceSide).Code;

    /// <inheritdoc/>
    /// <remarks>If both streams broke, the forwarder's side decides the code, unless the agent's side reports <c>Moved</c> or withdrawn access.</remarks>
    protected override void AbortBoth(StreamError reason)
    {
        var (ofClient, (ofService, words)) = (ErrorOf(_client), BreakOf(Stream, ServiceSide));
        var isClients = ofClient != StreamError.None && ofService != StreamError.Moved && EndCauses.Of(ofService) == EndCause.None;
        var code = isClients ? ofClient : ofService != StreamError.None ? ofService : reason;
        EndUnlessWithdrawn(new(code, EndCauses.Of(code), isClients, isClients ? null : words));
    }

    private static LegBreak Withdrawn(EndCause cause) => cause == EndCause.NodeLost ? new(StreamError.PathLost) : new(EndCauses.ToStreamError(cause), cause);

    private static bool HasTakenEnd(ref long taken, ref long end) => Volatile.Read(ref end) is > 0 and var position && Volatile.Read(ref taken) >= position;

    private static void RaiseTo(ref long field, long value) => Volatile.Write(ref field, Math.Max(field, value));

    private void End(LegBreak why)
    {
        var first = Interlocked.CompareExchange(ref _break, why, null) ?? why;
        _client.AbortWith(first.Code, first.Reason);
        Stream.Abort(first.Code);
    }

    /// <summary>Returns the leg's reset code, and any message, for the error on <paramref name="stream"/>.</summary>
    private (StreamError Code, string? Reason) BreakOf(TunnelStream stream, LegSide side) => stream.Error switch
    {
        StreamError.TunnelLost => LegLoss.OfTunnel(side, stream.Tunnel.End?.Error ?? TunnelError.TransportLost, stream.Tunnel.Silence, node.IsStopping),
        var own when stream.PeerReason is null || own == stream.Tunnel.BreaksStreamsWith => (own, null),
        var said => (LegLoss.OfWord(side, said), side == LegSide.Peer ? stream.PeerWords : null),
    };
}

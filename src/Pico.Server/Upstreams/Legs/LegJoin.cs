using System.Buffers;
using System.IO.Pipelines;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;

namespace Pico.Server.Upstreams.Legs;

/// <summary>How a leg has broken.</summary>
/// <param name="Code">What both sides are told.</param>
/// <param name="Cause">The decision of Pico's behind it, if any.</param>
/// <param name="IsClients">It has come from the forwarder's side.</param>
/// <param name="Reason">For the forwarder's log, if the code does not tell it.</param>
internal sealed record LegBreak(StreamError Code, EndCause Cause = EndCause.None, bool IsClients = false, string? Reason = null);

/// <summary>
/// The two streams that are one leg of a session at this node. Their bytes pass a <see cref="StreamSplice"/> like any others. This adds what a leg needs:
/// PROGRESS passes in both directions, and a break gets one code, which tells the session's ends whether to wait for another leg. Any thread.
/// </summary>
internal sealed class LegJoin : IDisposable
{
    private readonly CarriedLegs _node;
    private readonly SessionTicket _asked;
    private readonly LegEnd _client;
    private readonly LegEnd _service;
    private StreamWatch? _permission;
    private LegBreak? _break;
    private volatile bool _hasClientEnded;
    private long _serviceEnd;
    private long _takenByClient;

    /// <param name="node">All legs of this node.</param>
    /// <param name="client">The stream from the forwarder's side, not answered yet.</param>
    /// <param name="asked">The ticket of its OPEN.</param>
    /// <param name="connected">The stream to the agent's side, whose ACCEPT had a ticket.</param>
    /// <param name="isRelayed">The forwarder is another node's client.</param>
    public LegJoin(CarriedLegs node, TunnelStream client, SessionTicket asked, ConnectResult connected, bool isRelayed)
    {
        (_node, _asked, Upstream) = (node, asked, connected.Upstream!);
        _client = new(this, client, isRelayed ? LegSide.Peer : LegSide.Forwarder);
        _service = new(this, connected.Stream!, Upstream.Proximity == Proximity.Here ? LegSide.Agent : LegSide.Peer);
    }

    /// <summary>The forwarder's side, for the splice.</summary>
    public SpliceEnd Client => _client;

    /// <summary>The agent's side, for the splice.</summary>
    public SpliceEnd Service => _service;

    /// <summary>Where the leg leads.</summary>
    public Upstream Upstream { get; }

    /// <summary>What has passed.</summary>
    public SpliceBytes Bytes { get; } = new();

    /// <summary>The ticket of the agent's ACCEPT.</summary>
    public SessionTicket Answer => _service.Stream.Leg!.Ticket;

    /// <summary>How it has broken; null while it has not.</summary>
    public LegBreak? Break => Volatile.Read(ref _break);

    /// <summary>True if the service has finished a transfer, whose last bytes have not reached the forwarder yet.</summary>
    public bool HasLastBytes => Break is null && Volatile.Read(ref _takenByClient) < Volatile.Read(ref _serviceEnd);

    /// <summary>True if one of its streams has broken. It may still pass on what the service sent before.</summary>
    public bool IsEnding => _client.Error != StreamError.None || _service.Error != StreamError.None;

    /// <summary>Ends the leg for good when its permission is withdrawn, which may be at once.</summary>
    /// <param name="streams">Who judges.</param>
    /// <param name="client">The client, if this node knows it.</param>
    /// <param name="firstToken">The token with which the session began, if this is a later leg.</param>
    public void Watch(OpenStreams streams, AdmittedClient? client, VerifiedToken? firstToken = null)
    {
        if (!streams.NeedsWatch(client?.Token) && !streams.NeedsWatch(firstToken))
            return;
        var relayedFor = _client.Side == LegSide.Peer ? _client.Stream.Tunnel.Remote.Id : null;
        _permission = new StreamWatch(streams, cause => End(Withdrawn(cause))) { Client = client, FirstToken = firstToken, RelayedFor = relayedFor };
        _permission.Follow(Upstream);
    }

    /// <summary>Passes the agent's ACCEPT on, with <paramref name="firstToken"/>, and PROGRESS from now on.</summary>
    public void Accept(ReadOnlyMemory<byte> firstToken)
    {
        _client.Stream.Accept(Answer with { FirstToken = firstToken });
        var (client, service) = (_client.Stream.Leg!, _service.Stream.Leg!);
        client.LimitWindow(_asked.Room, isAgentsTunnel: false);
        service.LimitWindow(Answer.Room, isAgentsTunnel: _service.Side == LegSide.Agent);
        if (_asked.Taken > 0)
            Bytes.Farewell.RecordService(1); // it has spoken on an earlier leg
        client.OnProgress(progress =>
        {
            _hasClientEnded |= progress.End != 0;
            RaiseTo(ref _takenByClient, progress.Taken);
            service.Send(progress with { AsksToMove = false });
        });
        service.OnProgress(progress =>
        {
            RaiseTo(ref _serviceEnd, progress.End);
            client.Send(_service.Side == LegSide.Agent ? progress with { AsksToMove = false } : progress); // only a node may ask
        });
    }

    /// <summary>True if the leg's reset has only followed the end of its session. For a leg that is over.</summary>
    public bool HasEndedByFarewell()
    {
        Bytes.Farewell.RecordClient(bytes: 0, _hasClientEnded);
        return Break is { Code: StreamError.ServiceReset, Cause: EndCause.None } && Bytes.Farewell.IsSaid;
    }

    /// <summary>True if one of its streams is on a link with the node <paramref name="nodeId"/>.</summary>
    public bool Passes(string nodeId) => _client.LeadsTo(nodeId) || _service.LeadsTo(nodeId);

    /// <summary>Asks the forwarder to go on over another leg.</summary>
    public void AskToMove() => _client.Stream.Leg!.Send(new SessionProgress(0, AsksToMove: true));

    /// <summary>The drain waits no longer for this leg. Its session waits for another, as it would after a crash.</summary>
    public void CloseForDrain() => EndUnlessWithdrawn(new(StreamError.PathLost, EndCause.NodeStopped));

    /// <summary>Resets both streams with the code of <paramref name="why"/>, or for good if the permission has ended meanwhile.</summary>
    public void EndUnlessWithdrawn(LegBreak why)
    {
        // The same change can close a tunnel before the watch hears of it.
        var isOpen = Break is null && EndCauses.Of(why.Code) == EndCause.None;
        End(isOpen && _permission?.FindCause() is { } cause and not EndCause.None ? Withdrawn(cause) : why);
    }

    /// <inheritdoc/>
    public void Dispose() => _permission?.Dispose();

    private static LegBreak Withdrawn(EndCause cause) => cause == EndCause.NodeLost ? new(StreamError.PathLost) : new(EndCauses.ToStreamError(cause), cause);

    private static void RaiseTo(ref long field, long value) => Volatile.Write(ref field, Math.Max(field, value));

    private void End(LegBreak why)
    {
        var first = Interlocked.CompareExchange(ref _break, why, null) ?? why;
        _client.Stream.AbortWith(first.Code, first.Reason);
        _service.Stream.Abort(first.Code);
    }

    // The splice knows only the codes of ordinary streams, so the streams themselves say what has happened.
    private void OnSpliceFailed(StreamError error)
    {
        var (ofClient, ofService) = (_client.Error, _service.Error);
        var isClients = ofClient != StreamError.None && ofService != StreamError.Moved && EndCauses.Of(ofService) == EndCause.None;
        var code = isClients ? ofClient : ofService != StreamError.None ? ofService : error;
        EndUnlessWithdrawn(new(code, EndCauses.Of(code), isClients, isClients ? null : _service.Break.Reason));
    }

    /// <summary>One of the two streams of a leg, as an end of a splice.</summary>
    internal sealed class LegEnd(LegJoin join, TunnelStream stream, LegSide side) : SpliceEnd
    {
        /// <summary>The leg.</summary>
        public LegJoin Join => join;

        /// <summary>The stream.</summary>
        public TunnelStream Stream => stream;

        /// <summary>Who is at the far end of its tunnel.</summary>
        public LegSide Side => side;

        /// <inheritdoc/>
        public override bool IsTunnelStream => true;

        /// <inheritdoc/>
        public override PipeReader Input => stream.Input;

        /// <inheritdoc/>
        public override StreamError Error => Break.Code;

        /// <summary>What the break of its stream means for the leg.</summary>
        public (StreamError Code, string? Reason) Break => stream.Error switch
        {
            StreamError.TunnelLost =>
                LegLoss.OfTunnel(side, stream.Tunnel.End?.Error ?? TunnelError.TransportLost, stream.Tunnel.Silence, join._node.IsStopping),
            var own when stream.PeerReason is null || own == stream.Tunnel.BreaksStreamsWith => (own, null),
            var said => (LegLoss.OfWord(side, said), side == LegSide.Peer ? stream.PeerWords : null),
        };

        /// <summary>True if its tunnel is a link with the node <paramref name="nodeId"/>.</summary>
        public bool LeadsTo(string nodeId) => side == LegSide.Peer && stream.Tunnel.Remote.Id == nodeId;

        /// <inheritdoc/>
        public override ValueTask WriteAsync(ReadOnlySequence<byte> data) => stream.WriteAsync(data);

        /// <inheritdoc/>
        public override void CompleteOutput() => stream.CompleteOutput();

        /// <inheritdoc/>
        public override void Abort(StreamError error) => join.OnSpliceFailed(error);

        /// <inheritdoc/>
        public override void OnBroken(Action<object?> callback, object? state) => stream.OnBroken(callback, state);
    }
}

using Pico.Server.Errors;
using Pico.Server.Proxy;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;

namespace Pico.Server.Relays;

/// <summary>The two ends of a connection that passes the <see cref="Relay"/>, and what this node's own decisions do to them. Any thread.</summary>
internal class RelayedConnection : EndPair, IDisposable
{
    /// <summary>Joins <paramref name="client"/> with the stream of <paramref name="relayed"/>.</summary>
    public RelayedConnection(ISpliceEnd client, RelayedStream relayed, TimeProvider time)
        : base(client, relayed.Connected.Stream!, time) => (Relayed, IdleTimeout) = (relayed, relayed.IdleTimeout);

    /// <summary>How it was admitted.</summary>
    public RelayedStream Relayed { get; }

    /// <summary>Where it leads.</summary>
    public Upstream Upstream => Relayed.Connected.Upstream!;

    /// <summary>True for a finished download until the client has its end, and for a finished upload until its service answers or ends.</summary>
    public virtual bool HasLastBytes => Service.Error == StreamError.None && (Stream.IsInputClosed ? !HasServiceEnded : HasClientEnded && Bytes.AwaitsAnswer);

    /// <summary>The stream to the service.</summary>
    protected TunnelStream Stream => Relayed.Connected.Stream!;

    /// <summary>Null if nothing can withdraw its permission.</summary>
    protected StreamWatch? Permission { get; private set; }

    /// <summary>Answers the client's OPEN, if it has sent one, and has <paramref name="streams"/> watch its permission.</summary>
    public virtual void Accept(OpenStreams streams)
    {
        var asked = Client as TunnelStream;
        if (Relayed.Link is not null)
            Stream.PassDeliveredTo(asked!);
        asked?.Accept();
        Watch(streams);
    }

    /// <summary>What the access log says of a connection whose splice has given <paramref name="end"/>.</summary>
    public virtual (ProxyError Error, EndCause Cause) Explain(StreamError end)
    {
        if (end == StreamError.None)
            return default;
        var cause = end == StreamError.Draining ? EndCause.NodeStopped : ExchangeRules.FindCause(Permission, Service.Error, Relayed.Caller.Work);
        var isPeersReset = cause == EndCause.None && end == StreamError.ServiceReset;
        if (isPeersReset && HasEndedByFarewell && Relayed.Link is null) // a lost link counts as a cut even then
            return default;
        return HasClientBroken ? (ProxyError.ClientGone, cause) : (StreamErrors.OfEnd(end), isPeersReset ? EndCause.UpstreamReset : cause);
    }

    /// <inheritdoc/>
    public void Dispose() => Leave();

    /// <summary>Ends the connection when its permission is withdrawn, which may be at once.</summary>
    protected void Watch(OpenStreams streams)
    {
        if (!streams.NeedsWatch(Relayed.Client?.Token) && !streams.NeedsWatch(Relayed.FirstToken))
            return;
        Permission = new StreamWatch(streams, Withdraw) { Client = Relayed.Client, FirstToken = Relayed.FirstToken, RelayedFor = Relayed.Link?.NodeId };
        Permission.Follow(Upstream);
    }

    /// <summary>Resets both ends for good.</summary>
    protected virtual void Withdraw(EndCause cause)
    {
        Client.Abort(Relayed.Link is null ? StreamError.Cancelled : EndCauses.ToStreamError(cause)); // the client's node logs the cause
        Service.Abort(StreamError.Cancelled);
    }

    /// <summary>Undoes what <see cref="Accept"/> has begun.</summary>
    protected virtual void Leave() => Permission?.Dispose();
}

using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Auth;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Observing;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Connections;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Relays;

/// <summary>The client of a TCP endpoint.</summary>
/// <param name="Context">The facts of its connection, with its entrance.</param>
/// <param name="Peer">The other end of its connection.</param>
/// <param name="Work">Knows whether the node has cut its connection.</param>
internal readonly record struct TcpCaller(ClientContext Context, IPEndPoint? Peer, ConnectionWork? Work)
{
    /// <summary>The client of a connection with these <paramref name="features"/>.</summary>
    public TcpCaller(TcpEntrance entrance, IFeatureCollection features, IPEndPoint? peer)
        : this(ClientContext.Of(features, peer?.Address) with { Entrance = entrance }, peer, features.Get<ConnectionWork>())
    {
    }

    /// <summary>The client of <paramref name="connection"/>.</summary>
    public TcpCaller(TcpEntrance entrance, ConnectionContext connection)
        : this(entrance, connection.Features, connection.RemoteEndPoint as IPEndPoint)
    {
    }

    /// <summary>Where it comes in.</summary>
    public TcpEntrance? Entrance => Context.Entrance;

    /// <summary>The client's identity for limits.</summary>
    public ConnectionClient? Connection => Context.Connection;

    /// <summary>The address for limits and logs: the one that a trusted proxy names, else the peer's.</summary>
    public IPAddress? Address { get; init; } = Peer?.Address;

    /// <summary>The address for access rules and sticky sessions; null if it is in doubt.</summary>
    public IPAddress? SureAddress { get; init; } = Peer?.Address;

    /// <inheritdoc cref="ClientOrigin.Named"/>
    public IPAddress?[]? Named { get; init; }

    /// <summary>The client, as an endpoint's access rule judges it.</summary>
    public AdmittedClient Admitted => new(SureAddress, Token, IsAtOwnPort: Entrance == TcpEntrance.OwnPort) { Named = Named };

    /// <summary>The client's verified token; null if it is anonymous.</summary>
    public VerifiedToken? Token { get; init; }

    /// <summary>Why the client's token was ignored, for the refusal message; null if there is no advice.</summary>
    public string? TokenAdvice { get; init; }

    /// <summary>The host and port that the client requested by SOCKS5, HTTP CONNECT or <c>forward</c>; null if none.</summary>
    public string? Destination { get; init; }

    /// <summary>The ticket with which a forwarder asks for a leg of a session; null for all other clients.</summary>
    public SessionTicket? Session { get; init; }

    /// <summary>True if the client used SOCKS5 at the client proxy.</summary>
    public bool SpeaksSocks { get; init; }

    /// <summary>The client's protocol, as the access log names it.</summary>
    public string Protocol => this switch
    {
        { SpeaksSocks: true } => "SOCKS5",
        { Entrance: TcpEntrance.ClientProxy } => "CONNECT",
        { Entrance: TcpEntrance.Passthrough } => "TLS",
        _ => "TCP",
    };

    /// <summary>Returns a watch that records the client's connection for the access log and traces; null if both are off.</summary>
    public RequestWatch? Observe(RequestObserver observer)
    {
        if (!observer.IsOn)
            return null;
        var watch = new RequestWatch(observer);
        watch.BeginOther(Protocol, Address);
        watch.Identify(Token, Destination);
        return watch;
    }
}

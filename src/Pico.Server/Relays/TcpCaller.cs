using System.Net;
using Microsoft.AspNetCore.Connections;
using Pico.Server.Auth;
using Pico.Server.Limits;
using Pico.Server.Observing;
using Pico.Server.Proxy.Connections;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Relays;

/// <summary>Where the client of a TCP endpoint comes in.</summary>
internal enum TcpEntrance
{
    /// <summary>The proxy port, with <c>pico forward</c>.</summary>
    Forward,

    /// <summary>The proxy port, with SOCKS5 or HTTP CONNECT. The client's token names the endpoint without a wildcard.</summary>
    Door,

    /// <summary>The TLS passthrough port.</summary>
    Passthrough,

    /// <summary>The endpoint's own port, where the client has already waited for an agent.</summary>
    OwnPort,
}

/// <summary>The client of a TCP endpoint.</summary>
/// <param name="Entrance">Where it comes in.</param>
/// <param name="Peer">The other end of its connection.</param>
/// <param name="Connection">The client's identity for limits.</param>
/// <param name="Work">Knows whether the node has cut its connection.</param>
internal readonly record struct TcpCaller(TcpEntrance Entrance, IPEndPoint? Peer, ConnectionClient? Connection, ConnectionWork? Work)
{
    /// <summary>The client of <paramref name="connection"/>.</summary>
    public TcpCaller(TcpEntrance entrance, ConnectionContext connection)
        : this(entrance, connection.RemoteEndPoint as IPEndPoint, connection.Features.Get<ConnectionClient>(), connection.Features.Get<ConnectionWork>())
    {
    }

    /// <summary>The address for limits and logs: the one that a trusted proxy names, else the peer's.</summary>
    public IPAddress? Address { get; init; } = Peer?.Address;

    /// <summary>The address for access rules and sticky sessions; null if it is in doubt.</summary>
    public IPAddress? SureAddress { get; init; } = Peer?.Address;

    /// <summary>The client's verified token; null if it is anonymous.</summary>
    public VerifiedToken? Token { get; init; }

    /// <summary>Why the client's token was ignored, for the refusal message; null if there is no advice.</summary>
    public string? TokenAdvice { get; init; }

    /// <summary>The host and port that the client requested by SOCKS5, HTTP CONNECT or <c>forward</c>; null if none.</summary>
    public string? Destination { get; init; }

    /// <summary>The ticket with which a forwarder asks for a leg of a session; null for all other clients.</summary>
    public SessionTicket? Session { get; init; }

    /// <summary>True if the client used SOCKS5 at the door.</summary>
    public bool SpeaksSocks { get; init; }

    /// <summary>The client's protocol, as the access log names it.</summary>
    public string Protocol => this switch
    {
        { SpeaksSocks: true } => "SOCKS5",
        { Entrance: TcpEntrance.Door } => "CONNECT",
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

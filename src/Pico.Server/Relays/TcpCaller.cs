using System.Net;
using Microsoft.AspNetCore.Connections;
using Pico.Options.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Observing;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Ports;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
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
        IsAtOpenPort = connection.Features.Get<PortOptions>() is { Open: true };
        HasCertificate = entrance == TcpEntrance.OwnPort && ClientAccess.HasCertificate(connection.Features);
    }

    /// <summary>The address for limits and logs: the one that a trusted proxy names, else the peer's.</summary>
    public IPAddress? Address { get; init; } = Peer?.Address;

    /// <summary>The address for access rules and sticky sessions; null if it is in doubt.</summary>
    public IPAddress? SureAddress { get; init; } = Peer?.Address;

    /// <inheritdoc cref="ClientOrigin.Named"/>
    public IPAddress?[]? Named { get; init; }

    /// <summary>The host through which a forwarder has come; null for other clients.</summary>
    public ForwardHost? Host { get; init; }

    /// <summary>True at a dedicated port with the setting <c>open</c>.</summary>
    public bool IsAtOpenPort { get; init; }

    /// <summary>True if the client has shown a verified certificate.</summary>
    public bool HasCertificate { get; init; }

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

    /// <summary>Collects what <see cref="Admission"/> needs to judge this client.</summary>
    public AdmissionFacts FactsFor(ClientAccess access, string endpointId, EndpointUpstreams? endpoint, EndpointPolicy policy, ProxyError routingError)
    {
        var facts = access.FactsOf(port: null, endpointId, endpoint, policy, routingError);
        // Clients of TLS passthrough and of an endpoint's own port cannot send a token, so none is required here.
        // With proxy.auth, those ports exist only if the operator has exempted them from tokens.
        facts.PortNeedsToken &= Entrance is TcpEntrance.Forward or TcpEntrance.Door;
        // The passthrough port exists only to publish endpoints.
        facts.AnonymousRule = Entrance == TcpEntrance.Passthrough ? null : access.FindAnonymousRule(IsAtOpenPort, endpointId, HasCertificate);
        facts.IsAtOwnPort = Entrance == TcpEntrance.OwnPort;
        facts.IsAtOtherHost = endpointId.Length > 0 && Host?.NamesOther(endpointId) == true;
        facts.IsTcp = true;
        facts.Origin = Admitted.Origin;
        facts.Token = Token is { } token ? TokenResult.Valid(token) : default;
        return facts;
    }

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

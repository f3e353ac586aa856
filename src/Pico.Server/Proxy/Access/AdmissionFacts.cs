using Pico.Core.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.Access;

/// <summary>All that <see cref="Admission"/> needs to know of one request or TCP connection. <see cref="Requests.RequestGate"/> collects these facts.</summary>
internal ref struct AdmissionFacts
{
    /// <summary>True if this port's configuration requires a token for the requested endpoint.</summary>
    public bool PortNeedsToken { get; set; }

    /// <summary>True under <c>proxy.auth</c>, also for an endpoint that needs no token.</summary>
    public bool PortHasKeys { get; set; }

    /// <summary>The operator lets <c>access=preflight</c> exempt CORS preflights from the port's token.</summary>
    public bool PortAllowsPreflights { get; set; }

    /// <summary>The endpoint ID that the client asks for; empty if it gave no valid one.</summary>
    public ReadOnlySpan<char> Name { get; set; }

    /// <summary>The client has come through a host, or a gateway's header, that names another endpoint. Only a token overrules that.</summary>
    public bool IsAtOtherHost { get; set; }

    /// <summary>Why the request leads to no endpoint; <see cref="ProxyError.None"/> if it leads to one.</summary>
    public ProxyError RoutingError { get; set; }

    /// <summary>What the endpoint's services speak.</summary>
    public EndpointProtocol Protocol { get; set; }

    /// <summary>The endpoint that the name leads to; null if there is none.</summary>
    public EndpointUpstreams? Endpoint { get; set; }

    /// <summary>The endpoint's policy; <see cref="EndpointPolicy.None"/> if there is no endpoint.</summary>
    public required EndpointPolicy Policy { get; set; }

    /// <summary>The policy's access rule.</summary>
    public readonly AccessRule Rule => Policy.Access;

    /// <summary>True if the client connected to a port dedicated to this endpoint, rather than the shared proxy port.</summary>
    public bool IsAtOwnPort { get; set; }

    /// <summary>
    /// The verified login of a request through the client proxy or <c>forward</c>; otherwise null. It supplies <see cref="Name"/> and <see cref="Token"/>.
    /// </summary>
    public ClientProxyPass? Pass { get; set; }

    /// <summary>
    /// The client seems to use the port as a proxy. It sent an absolute URL by HTTP/1.1, without Pico's headers, to a client proxy that checks tokens.
    /// git, Java, .NET and browsers send their login only after a 407.
    /// </summary>
    public bool MayAskForLogin { get; set; }

    /// <summary>The request names no endpoint, but its host would if its domain were in <c>proxy.base-domain</c>.</summary>
    public bool LacksBaseDomain { get; set; }

    /// <summary>The client asks for a TCP stream, and not for an HTTP response.</summary>
    public bool IsTcp { get; set; }

    /// <summary>The request is a CORS preflight.</summary>
    public bool IsPreflight { get; set; }

    /// <summary>The result of verifying the client's token. The default means no token.</summary>
    public TokenResult Token { get; set; }

    /// <summary>The token was taken from an <c>Authorization</c> that holds no password. It may be meant for the service.</summary>
    public bool HasOtherAuthorization { get; set; }

    /// <summary>Whom the entrance serves without a token. Null if it is published, or the client has a certificate.</summary>
    public AnonymousRule? AnonymousRule { get; set; }

    /// <summary>True if a rule judges the client's addresses.</summary>
    public readonly bool JudgesOrigin => AnonymousRule is not null || Rule.Networks is not null;

    /// <summary>True if the caller must set <see cref="Origin"/>.</summary>
    public readonly bool NeedsOrigin => AnonymousRule is not null || Policy.NeedsClientAddress;

    /// <summary>The client's addresses. The default passes no list of networks.</summary>
    public ClientOrigin Origin { get; set; }

    /// <summary>The client, as the endpoint's rule judges it now and later.</summary>
    public readonly AdmittedClient Admitted => new(Origin.Address, Token.Token, IsAtOwnPort, IsPreflight) { Named = Origin.Named };
}

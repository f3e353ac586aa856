using System.Net;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Proxy.Ports;
using Pico.Server.Proxy.Routing;

namespace Pico.Server.Proxy.Access;

/// <summary>The facts of a client's connection, for HTTP and TCP alike.</summary>
/// <param name="Peer">The address of its other end.</param>
/// <param name="Connection">The client's identity for limits.</param>
internal readonly record struct ClientContext(IPAddress? Peer, ConnectionClient? Connection)
{
    /// <summary>Where a client that asks for a TCP stream has come in; null for an HTTP client.</summary>
    public TcpEntrance? Entrance { get; init; }

    /// <summary>The dedicated port at which it has come in; null for any other.</summary>
    public PortOptions? Port { get; init; }

    /// <summary>The login with which it has passed the client proxy or <c>forward</c>; null if it has not.</summary>
    public ClientProxyPass? Pass { get; init; }

    /// <summary>The host through which a forwarder has come; null for other clients.</summary>
    public ForwardHost? Host { get; init; }

    /// <summary>True if it has shown a certificate, which the handshake has verified.</summary>
    public bool HasCertificate { get; init; }

    /// <summary>The trusted proxies, if the peer is one. Each request's headers then identify its client.</summary>
    public TrustedNetworks? Proxies => Connection?.Proxies;

    /// <summary>The endpoint that all of its requests go to; null if each names its own.</summary>
    public string? EndpointId => Pass?.EndpointId ?? Port?.EndpointId;

    /// <summary>
    /// The origin of every request inside the client proxy or <c>forward</c>, whose headers speak only to the service. Null for other connections.
    /// </summary>
    public ClientOrigin? InnerOrigin => Pass is { IsPlainRequest: false } ? new(Peer, Pass.Named) : null;

    /// <summary>Reads the <paramref name="features"/> of a connection, or of a request on it.</summary>
    public static ClientContext Of(IFeatureCollection features, IPAddress? peer) => new(peer, features.Get<ConnectionClient>())
    {
        Port = features.Get<PortOptions>(),
        Pass = features.Get<ClientProxyPass>(),
        HasCertificate = features.Get<ITlsConnectionFeature>()?.ClientCertificate is not null,
    };
}

using System.Net;
using Pico.Server.Auth;
using Pico.Server.Limits;

namespace Pico.Server.Proxy.Access;

/// <summary>
/// Marks HTTP requests that came through the client proxy or <c>forward</c>.
/// They go to this endpoint whatever host they name, and each is authorized by this token.
/// It is a feature of a connection that leads to an HTTP endpoint, or of one plain request with a login.
/// </summary>
/// <remarks>
/// The endpoint's settings and limits hold for each request, and a job's limits count the requests, not their connections. The request's <c>Authorization</c>
/// goes to the service unchanged. Inside CONNECT, SOCKS5 and <c>forward</c>, no <c>X-Forwarded-…</c> header is believed.
/// The client asks for <c>http://</c> also if the agent uses TLS, so such a service's redirects are changed to match.
/// When the token expires, running requests finish, later ones get 401, and the connection closes. A token with <c>pico.cutOff</c> gets no clock skew.
/// </remarks>
/// <param name="EndpointId">The endpoint, in lower case.</param>
/// <param name="Token">The client's token, which names the endpoint in full.</param>
/// <param name="Destination">For a plain request, the host and port of its URL. Only such a request can go to a TCP endpoint.</param>
internal sealed record ClientProxyPass(string EndpointId, VerifiedToken Token, string? Destination = null)
{
    /// <summary>True if this login covers one plain HTTP proxy request (no CONNECT), rather than a whole connection.</summary>
    public bool IsPlainRequest => Destination is not null;

    /// <summary>True for a connection of <c>forward</c>, where only one port leads to the endpoint. At the client proxy, every host and port does.</summary>
    public bool IsOfForward { get; init; }

    /// <summary>The <see cref="Node.ClientOrigin.Named"/> of a forwarder's tunnel. The requests inside it speak only to the service.</summary>
    public IPAddress?[]? Named { get; init; }

    /// <summary>The limits that the token carries; null if it has none.</summary>
    public JobLimit? Limit { get; } = ClientAccess.LimitOf(Token);

    /// <summary>When the port starts refusing the token; null if it never expires.</summary>
    public DateTimeOffset? RefusedFrom { get; } = Token.CutOffAt ?? Token.Expires + Token.ClockSkew;

    /// <summary>Equal for two requests only if they have the same login and destination, so that one stream may serve both.</summary>
    public string StreamKey { get; } = $"{Token.Fingerprint} {Destination}";
}

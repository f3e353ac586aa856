using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>Refusals of a dial that have a remedy of their own.</summary>
internal enum DialCause
{
    /// <summary>The proxy wants a user and password, or refuses those that it got.</summary>
    ProxyLogin,

    /// <summary>The proxy offers only logins that Pico does not speak.</summary>
    ProxyLoginScheme,

    /// <summary>The server wants a client certificate, or refuses the one that it got.</summary>
    ClientCertificate,

    /// <summary>The far end has closed the connection before the first byte of an answer.</summary>
    NoAnswer,

    /// <summary>The server knows the customer or workload cluster, which is suspended.</summary>
    Suspended,

    /// <summary>Something in front of the server answers 404.</summary>
    NoRoute,

    /// <summary>The token file's content is not a token.</summary>
    MalformedToken,

    /// <summary>The proxy is unreachable or unusable, or refuses for a reason that has no cause of its own.</summary>
    Proxy,

    /// <summary>Something in front of the server redirects.</summary>
    Redirect,

    /// <summary>By the server's clock, the token is not valid yet.</summary>
    TokenNotYetValid,

    /// <summary>By the server's clock, the token has expired.</summary>
    TokenExpired,

    /// <summary>The token lacks the audience that the server expects.</summary>
    TokenAudience,

    /// <summary>Something in front of the server answers 401, 403 or 407, or as nginx does for a bad client certificate: 400, 495 or 496.</summary>
    GatewayDenied,

    /// <summary>The proxy answers 403, or redirects to a block page.</summary>
    ProxyDenied,
}

/// <summary>The inner exception of a failed dial, so that nobody has to search its message for the cause.</summary>
internal sealed class DialRefusalException(DialCause cause, string message) : IOException(message)
{
    public DialCause Cause => cause;

    /// <summary>The cause of <paramref name="failure"/>; null if it has none of these.</summary>
    public static DialCause? Of(Exception failure) => (failure.InnerException as DialRefusalException)?.Cause;

    /// <summary>Creates the exception that a dial throws for <paramref name="cause"/>.</summary>
    /// <remarks>If <paramref name="message"/> recommends an option, pass a <paramref name="detail"/> without that advice.</remarks>
    public static TunnelException Create(TunnelError error, DialCause? cause, string message, string? detail = null) =>
        new(error, message, cause is { } known ? new DialRefusalException(known, detail ?? message) : null);
}

using System.Security.Authentication;
using Pico.Core.Net;

namespace Pico.Agent.Net;

/// <summary>Why TLS with a peer has failed.</summary>
internal enum TlsFault
{
    /// <summary>Negotiation failed, or the cause is unknown.</summary>
    Handshake,

    /// <summary>The peer has rejected the handshake without saying why.</summary>
    Rejected,

    /// <summary>The service does not choose <c>h2</c>.</summary>
    NoHttp2,

    /// <summary>A configured TLS file is wholly or partly unusable.</summary>
    File,

    /// <summary>The peer's certificate is refused.</summary>
    PeerCertificate,

    /// <summary>The peer wants a client certificate, or refuses the one that it got.</summary>
    ClientCertificate,

    /// <summary>The peer does not speak TLS.</summary>
    NoTls,

    /// <summary>The peer takes the connection, and the handshake gets no answer.</summary>
    Silence,

    /// <summary>The machine's <c>openssl.cnf</c> cannot be used.</summary>
    Configuration,
}

/// <summary>TLS with a peer has failed. The message has the cause, and the setting that helps.</summary>
internal sealed class TlsException(TlsFault fault, string message) : AuthenticationException(message)
{
    public TlsFault Fault => fault;

    /// <summary>True if the peer is an HTTP proxy on the way to the server.</summary>
    public bool IsOfProxy { get; init; }

    /// <summary>What is wrong with the peer's certificate, for <see cref="TlsFault.PeerCertificate"/>.</summary>
    public RefusedCertificateException? Refusal { get; init; }
}

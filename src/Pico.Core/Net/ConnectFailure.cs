namespace Pico.Core.Net;

/// <summary>Why an agent cannot connect to a server or a service, as its status reports it to the controller. Released codes never change.</summary>
/// <param name="Code">One of this type's constants.</param>
/// <param name="Detail">What happened, without the agent's advice on its command-line options.</param>
public sealed record ConnectFailure(string Code, string Detail)
{
    /// <summary>The name does not resolve, or the peer does not accept the connection or respond.</summary>
    public const string Unreachable = "unreachable";

    /// <summary>Something other than a server's upstream port has responded.</summary>
    public const string WrongUrl = "wrong_url";

    /// <summary>The HTTP proxy is unreachable or unusable, or refuses to connect.</summary>
    public const string Proxy = "proxy";

    /// <summary>A configured CA bundle, certificate or key cannot be used.</summary>
    public const string TlsFile = "tls_file";

    /// <summary>No trusted CA has issued the peer's certificate.</summary>
    public const string UntrustedCertificate = "untrusted_certificate";

    /// <summary>The peer's certificate is for another name.</summary>
    public const string CertificateName = "certificate_name";

    /// <summary>The peer requires a client certificate, or rejects the one that it got.</summary>
    public const string ClientCertificate = "client_certificate";

    /// <summary>The peer rejects the TLS handshake without saying why.</summary>
    public const string HandshakeRejected = "handshake_rejected";

    /// <summary>The peer does not speak TLS.</summary>
    public const string NoTls = "no_tls";

    /// <summary>The service does not offer HTTP/2 over TLS.</summary>
    public const string NoHttp2 = "no_http2";

    /// <summary>By the server's clock, the token has expired or is not valid yet.</summary>
    public const string TokenTime = "token_time";

    /// <summary>The server rejects the token for another reason.</summary>
    public const string TokenRejected = "token_rejected";

    /// <summary>Any other cause. Readers treat an unknown code like this one.</summary>
    public const string Other = "other";
}

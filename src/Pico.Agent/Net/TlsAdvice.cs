using System.ComponentModel;
using Pico.Agent.Endpoints;
using Pico.Core;
using Pico.Core.Net;

namespace Pico.Agent.Net;

/// <summary>What to do about a failed handshake. The settings have other names for each kind of peer.</summary>
/// <param name="Trust">How an authority is given.</param>
/// <param name="Name">How the certificate's name is given.</param>
/// <param name="Plain">The scheme without TLS.</param>
internal sealed record TlsAdvice(string Trust, string Name, string Plain)
{
    /// <summary>What is said of a service that does not choose <c>h2</c>.</summary>
    public const string NoHttp2 = "it does not offer HTTP/2 over TLS (ALPN h2): use https:// for HTTP/1.1";

    /// <summary>What is said if the certificate may not be the server's at all. Whoever trusted it would send the token to a stranger.</summary>
    private const string Intercepted =
        "A captive portal, such as a hotel login page, may be responding instead: log in with a browser, and do not trust its certificate";

    private const string NoAuthorities =
        ". This system has no CA certificates: /etc/ssl/certs/ca-certificates.crt is missing. Install ca-certificates, or set SSL_CERT_FILE";

    private const string WindowsCiphers = "Windows controls which cipher suites are enabled; run Get-TlsCipherSuite to list them";

    // SEC_E_ILLEGAL_MESSAGE and SEC_E_ALGORITHM_MISMATCH. Schannel's words depend on the system's language.
    private const int SchannelAlert = unchecked((int)0x80090326);
    private const int SchannelNoCommonCipher = unchecked((int)0x80090331);

    private const string AllowWeakKeys = "'CipherString = DEFAULT:@SECLEVEL=0'";
    private const string AllowOldVersions = $"'MinProtocol = TLSv1' and {AllowWeakKeys}";

    /// <summary>OpenSSL's errors for old devices that no choice of cipher suites mends.</summary>
    private static readonly (string Error, string Cause, string Setting)[] Outdated =
    [
        ("unsafe legacy renegotiation", "it lacks secure renegotiation (RFC 5746)", "'Options = UnsafeLegacyServerConnect'"),
        ("dh key too small", "its Diffie-Hellman key is too short", AllowWeakKeys),
        ("wrong signature type", "it signs the handshake with SHA-1", AllowWeakKeys),
        ("legacy sigalg", "it supports only TLS 1.0 or 1.1", AllowOldVersions),
        ("unsupported protocol", "it supports only TLS 1.0 or 1.1", AllowOldVersions),
        ("alert protocol version", "it may support only TLS 1.0 or 1.1", AllowOldVersions),
    ];

    public static TlsAdvice Service { get; } =
        new("add ?ca=FILE, or ?insecure=true for testing", "add ?server-name=NAME", "http://")
        {
            Ciphers = OperatingSystem.IsWindows() ? WindowsCiphers : "add ?ciphers=legacy",
            Client = "add ?client-certificate=FILE&client-key=FILE",
            Bypass = "use tcp://, so that clients do the TLS handshake themselves, or ",
        };

    public static TlsAdvice Server { get; } = new(
        "add --server-tls.ca-file FILE, or --server-tls.insecure for testing", "add --server-tls.server-name NAME", "ws://")
    {
        MayBeIntercepted = true,
    };

    public static TlsAdvice HttpPort { get; } = Server with { Plain = "http://", MayBeIntercepted = false };

    public static TlsAdvice Proxy { get; } = new("add --http-proxy-ca-file FILE", "use the name from the certificate in the proxy URL", "http://")
    {
        Client = "Pico does not support client certificates for proxies",
    };

    /// <summary>True if the way to the peer leaves the local network, whose gateway may answer instead.</summary>
    public bool MayBeIntercepted { get; init; }

    /// <summary>How older cipher suites are allowed.</summary>
    public string Ciphers { get; init; } = OperatingSystem.IsWindows()
        ? WindowsCiphers
        : "allow them with CipherString=DEFAULT in OpenSSL's configuration (OPENSSL_CONF)";

    /// <summary>The beginning of the remedy for outdated TLS, if the agent can leave the handshake to others.</summary>
    public string Bypass { get; init; } = "";

    /// <summary>How a client certificate is given.</summary>
    public string Client { get; init; } = "add --server-tls.certificate-file FILE and --server-tls.key-file FILE";

    /// <summary>The cause and the remedy of a failed handshake.</summary>
    /// <param name="failure">What the handshake has thrown.</param>
    /// <param name="settings">What is set already, and is therefore not advised.</param>
    public TlsException Explain(Exception failure, TlsSettings? settings = null)
    {
        settings ??= TlsSettings.Default;
        var cause = failure.GetBaseException();
        if (cause is RefusedCertificateException refused)
            return OfCertificate(refused, settings);
        // During the handshake, this alert has other causes too.
        var isVague = Says("handshake failure") && ClientCertificate.FindFlaw(settings, TimeProvider.System.GetUtcNow()) is null;
        if (!isVague && FindClientRefusal(cause, settings) is { } refusal)
            return new(TlsFault.ClientCertificate, refusal);

        // The framework tells the other causes only in its message, by the same words with and without its texts.
        if (Says("no application protocol"))
            return new(TlsFault.NoHttp2, NoHttp2);
        if (Says("handshake failure") || Says("insufficient security") || cause is Win32Exception { NativeErrorCode: SchannelAlert or SchannelNoCommonCipher })
        {
            return new(TlsFault.Rejected, settings.OffersLegacyCiphers
                ? "it rejected the handshake: it may require a client certificate or a different server name, or it may not support any AES cipher suite"
                : $"it rejected the handshake. It may require a client certificate. Or it may support only older cipher suites: {Ciphers}");
        }

        if (Array.Find(Outdated, outdated => Says(outdated.Error)) is { Cause: { } weakness, Setting: var setting })
            return new(TlsFault.Handshake, $"{weakness}, which OpenSSL refuses: {Bypass}set {setting} in OpenSSL's configuration (OPENSSL_CONF)");

        // nginx sends the first alert for a name that it does not serve, and Caddy the second.
        if (Says("unrecognized name"))
            return new(TlsFault.Handshake, $"it does not recognize the TLS server name (SNI): {AdviseName(settings)}");
        if (Says("alert internal error"))
            return new(TlsFault.Handshake, $"it reported an internal error. It may have no certificate for the TLS server name (SNI): {AdviseName(settings)}");

        return Says("frame") || Says("wrong version number")
            ? new(TlsFault.NoTls, $"it does not speak TLS on that port: use {Plain}")
            : new(TlsFault.Handshake, Cause.Of(cause));

        bool Says(string word) => cause.Message.Contains(word, StringComparison.Ordinal);
    }

    /// <summary>The cause and the remedy, if <paramref name="failure"/> is the peer's alert about the client's certificate; else null.</summary>
    public string? FindClientRefusal(Exception failure, TlsSettings settings)
    {
        if (ClientCertificate.FindAlert(failure) is not { } alert)
            return null;
        if (settings.CertificateFile.Length == 0)
            return $"it requires a client certificate: {Client}";
        return ClientCertificate.FindFlaw(settings, TimeProvider.System.GetUtcNow()) is { } flaw
            ? $"it refused the connection ({alert}): {flaw}"
            : $"it rejected the client certificate {settings.CertificateFile} ({alert})";
    }

    private string AdviseName(TlsSettings settings) => settings.ServerName is [_, ..] name ? $"check the configured server name, {name}" : Name;

    private TlsException OfCertificate(RefusedCertificateException refused, TlsSettings settings)
    {
        var isUnknown = refused.Fault is CertificateFault.NotTrusted or CertificateFault.IncompleteChain;
        if (isUnknown && TlsClient.FindUnreadAuthority(settings) is { } unread)
            return new(TlsFault.File, $"{refused.Message}. {unread}");
        var lack = isUnknown && settings.TrustsSystem && !OperatingSystem.IsWindows() && SystemAuthorities.AreMissing() ? NoAuthorities : "";
        var text = refused.Fault switch
        {
            _ when MayBeIntercepted && isUnknown && refused.HasOtherName =>
                $"{refused.Message}. The name does not match either. {Intercepted}. Otherwise check the server's address{lack}",
            CertificateFault.NotTrusted when MayBeIntercepted =>
                $"{refused.Message}. {Intercepted}. If the CA belongs to the operator or to your own firewall, "
                + $"{(settings.TrustsSystem ? Trust : "add its certificate to the CA file")}{lack}",
            CertificateFault.NotTrusted when settings.TrustsSystem => $"its certificate is not trusted: {Trust}{lack}",
            CertificateFault.NotTrusted => $"{refused.Message}. Add that CA's certificate to the CA file",
            CertificateFault.IncompleteChain => $"{refused.Message}. The host's operator must add the intermediate certificates{lack}",
            CertificateFault.OtherName when settings.ServerName is [_, ..] name =>
                $"its certificate does not match {name}, the configured server name",
            CertificateFault.OtherName when MayBeIntercepted => $"{refused.Message}. {Intercepted}. If the certificate is the server's, {Name}",
            CertificateFault.OtherName => $"its certificate is for a different name: {Name}",
            _ => refused.Message,
        };
        return new(TlsFault.PeerCertificate, text) { Refusal = refused };
    }
}

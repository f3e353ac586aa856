using System.ComponentModel;
using System.Security.Cryptography.X509Certificates;
using Pico.Agent.Endpoints;
using Pico.Options;
using Pico.Options.Net;

namespace Pico.Agent.Net;

/// <summary>What to do about a failed handshake. The settings have other names for each kind of peer.</summary>
/// <param name="Trust">How an authority is given.</param>
/// <param name="Name">How the certificate's name is given.</param>
/// <param name="Plain">The scheme without TLS.</param>
internal sealed record TlsAdvice(string Trust, string Name, string Plain)
{
    /// <summary>What is said of a service that does not choose <c>h2</c>.</summary>
    public const string NoHttp2 = "it does not offer HTTP/2 over TLS (ALPN h2): give https:// for HTTP/1.1";

    private const string NoAuthorities = ". This system knows no authorities: /etc/ssl/certs/ca-certificates.crt is missing. Install ca-certificates, or set SSL_CERT_FILE";

    private const string WindowsCiphers = "Windows chooses them, and Get-TlsCipherSuite lists those that it allows";

    // SEC_E_ILLEGAL_MESSAGE and SEC_E_ALGORITHM_MISMATCH. Schannel's words depend on the system's language.
    private const int SchannelAlert = unchecked((int)0x80090326);
    private const int SchannelNoCommonCipher = unchecked((int)0x80090331);

    public static TlsAdvice Service { get; } =
        new("add ?ca=FILE, or ?insecure=true to try", "add ?server-name=NAME", "http://")
        {
            Ciphers = OperatingSystem.IsWindows() ? WindowsCiphers : "add ?ciphers=legacy",
        };

    public static TlsAdvice Server { get; } = new("add --server-tls.ca-file FILE, or --server-tls.insecure to try", "add --server-tls.server-name NAME", "ws://");

    public static TlsAdvice HttpPort { get; } = Server with { Plain = "http://" };

    public static TlsAdvice Proxy { get; } = new("add --http-proxy-ca-file FILE", "give the proxy by that name", "http://");

    /// <summary>How older cipher suites are allowed.</summary>
    public string Ciphers { get; init; } = OperatingSystem.IsWindows()
        ? WindowsCiphers
        : "allow them with CipherString=DEFAULT in OpenSSL's configuration (OPENSSL_CONF)";

    /// <summary>The cause and the remedy. The framework tells the cause only in its message, by the same words with and without its texts.</summary>
    /// <param name="failure">What the handshake has thrown.</param>
    /// <param name="settings">What is set already, and is therefore not advised.</param>
    public string Explain(Exception failure, TlsSettings? settings = null)
    {
        var otherName = settings is { ServerName: [_, ..] name }
            ? $"its certificate is for another name than {name}, which is set as the server name"
            : $"its certificate is for another name: {Name}";
        var cause = failure.GetBaseException();
        if (cause is RefusedCertificateException refused)
            return refused.Fault switch
            {
                CertificateFault.NotTrusted => $"{refused.Message}. Add the certificate of that authority to the CA file",
                CertificateFault.OtherName => otherName,
                _ => refused.Message,
            };
        if (Says("UntrustedRoot") || Says("PartialChain") || Says("ChainErrors"))
            return $"its certificate is not trusted: {Trust}{(!OperatingSystem.IsWindows() && LacksAuthorities() ? NoAuthorities : "")}";
        if (Says("NotTimeValid"))
            return RefusedCertificateException.Expired;
        if (Says("NameMismatch"))
            return otherName;
        if (Says("cert_chain_validation"))
            return $"its certificate is not valid:{cause.Message.Split(',', 2)[^1]}";
        if (Says("no application protocol"))
            return NoHttp2;
        if (Says("handshake failure") || Says("insufficient security") || cause is Win32Exception { NativeErrorCode: SchannelAlert or SchannelNoCommonCipher })
        {
            return settings is { OffersLegacyCiphers: true }
                ? "it refuses the handshake: it may want a client certificate or another server name, or have no cipher suite with AES"
                : $"it refuses the handshake. It may want a client certificate, or have only older cipher suites: {Ciphers}";
        }

        return Says("frame") || Says("wrong version number") ? $"it does not speak TLS there: give {Plain}" : Cause.Of(cause);

        bool Says(string word) => cause.Message.Contains(word, StringComparison.Ordinal);
    }

    private static bool LacksAuthorities()
    {
        using var store = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        var authorities = store.Certificates;
        foreach (var authority in authorities)
            authority.Dispose();
        return authorities.Count == 0;
    }
}

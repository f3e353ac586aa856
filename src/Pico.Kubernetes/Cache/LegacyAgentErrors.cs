using Pico.Options.Net;

namespace Pico.Kubernetes.Cache;

/// <summary>Derives a code from the error message of an agent before 0.10.0, which reports none. Sidecars keep their version until their pods end.</summary>
internal static class LegacyAgentErrors
{
    // The first match counts.
    private static readonly (string Words, string Code)[] Causes =
    [
        ("--http-proxy", ConnectFailure.Proxy),
        ("in the proxy URL", ConnectFailure.Proxy),
        ("not trusted", ConnectFailure.UntrustedCertificate),
        ("chain is incomplete", ConnectFailure.UntrustedCertificate),
        ("CA file", ConnectFailure.TlsFile),
        ("server-name", ConnectFailure.CertificateName),
        ("is for another name", ConnectFailure.CertificateName),
        ("the configured server name", ConnectFailure.CertificateName),
        ("cipher", ConnectFailure.HandshakeRejected),
        ("client certificate", ConnectFailure.ClientCertificate),
        ("ALPN h2", ConnectFailure.NoHttp2),
        ("does not speak TLS", ConnectFailure.NoTls),
        ("its certificate", ConnectFailure.Other),
        ("TLS", ConnectFailure.Other),
        ("the token has expired", ConnectFailure.TokenTime),
        ("not valid before", ConnectFailure.TokenTime),
        ("is suspended", ConnectFailure.Other),
        ("credential (HTTP", ConnectFailure.TokenRejected),
        ("(HTTP 503)", ConnectFailure.Other),
    ];

    private static readonly string[] AdviceStarts =
        [". A captive portal", ". A login page", ". It may ", ". Run a local", ": add ", ", add --", ": use ", ": give ", ": set --"];

    /// <summary>Returns the code for <paramref name="message"/>, and the message without the agent's advice.</summary>
    public static ConnectFailure Classify(string message)
    {
        var code = Array.Find(Causes, cause => message.Contains(cause.Words, StringComparison.Ordinal)).Code;
        return new(code ?? ConnectFailure.Unreachable, message.Split(AdviceStarts, 2, StringSplitOptions.None)[0]);
    }
}

using System.Security.Cryptography.X509Certificates;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Options;
using Pico.Options.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.AgentCommands.Checking;

/// <summary>Advice for an administrator about a failed step. It depends on the failure's type and cause, never on its message.</summary>
/// <param name="server">The server that is checked.</param>
/// <param name="tls">The TLS settings for that server.</param>
/// <param name="proxy">The proxy on the way, or null.</param>
/// <param name="now">This machine's time.</param>
/// <param name="isWindows">True if this machine runs Windows.</param>
internal sealed class Remedies(Uri server, TlsSettings tls, HttpProxy? proxy, DateTimeOffset now, bool isWindows)
{
    /// <summary>The remedy for an endpoint that the server refuses.</summary>
    public const string OfPermission = "Correct the endpoint in the file, or ask the server's operator to permit it.";

    /// <summary>The remedy for an <c>openssl.cnf</c> that cannot be used.</summary>
    public const string OfOpenSsl = $"Correct that file, or {OpenSslConfiguration.WayOut}.";

    private const string ProxyHint = "If this network needs a proxy, add to the file: http-proxy: http://HOST:PORT";
    private const string OfFile = "Correct that file, or its path in the agent's configuration.";
    private const string OfClientCertificate =
        "Get a valid client certificate from the server's operator, and set server-tls.certificate-file and server-tls.key-file.";

    private const string WindowsUpdate = "Windows downloads most public root certificates and trust lists from ctldl.windowsupdate.com, bypassing http-proxy";

    private string OfMtu => isWindows
        ? "The path may drop large packets. Lower this machine's MTU, or enable TCP MSS clamping on the router."
        : "The path may drop large packets. Lower this machine's MTU, enable TCP MSS clamping on the router, or run: sysctl net.ipv4.tcp_mtu_probing=1";

    private string OfTls => $"Allow TLS to {server.Host} through the firewall unchanged, and check the 'server' and 'server-tls' settings in the file.";

    private string OfWebSocket =>
        $"Allow WebSockets (the Upgrade header) to {server.Host} through proxies and firewalls, and check the server URL in the file.";

    /// <summary>The remedy for a failing service. <paramref name="fault"/> is null unless TLS failed.</summary>
    public static string OfService(TlsFault? fault) => fault switch
    {
        null => "Start the service, make it reachable from this machine, or correct the endpoint's address.",
        TlsFault.File => OfFile,
        TlsFault.Silence =>
            "The port accepts connections. Check that it speaks TLS, that firewalls pass TLS unchanged, and that the path does not drop large packets (MTU).",
        TlsFault.ClientCertificate => "Set the endpoint's client-certificate and client-key to a certificate that the service accepts.",
        _ => "The service is running. Correct the endpoint's settings or the service's TLS configuration, as described above.",
    };

    /// <summary>The remedy for a credential that the server refuses.</summary>
    public static string OfRefusal(bool isSuspended, Credential? credential)
    {
        if (isSuspended)
            return "Nothing is wrong on this machine. Ask the server's operator to lift the suspension.";
        if (credential is { Subject: var (issuer, name) } && name.StartsWith("system:serviceaccount:", StringComparison.Ordinal))
        {
            return $"This is a ServiceAccount token from the issuer {issuer}. The servers must list this cluster in auth.issuers, "
                + "with its current keys and the token's audience (injector.agent.tokenAudience). See docs/workload-clusters.md.";
        }

        return credential is { Token.Length: > 0 }
            ? "Ask the server's operator for a new file. "
                + "If this machine generated the secret, send the operator the secret's hash, which 'pico-agent install' prints."
            : "The file has no secret. 'pico-agent install' generates one, and prints the hash that the server's operator needs.";
    }

    /// <summary>The remedy for <paramref name="step"/> on the way to the server.</summary>
    public string Of(string step, Exception failure) => failure switch
    {
        TlsException { Fault: TlsFault.File } => OfFile,
        TlsException { Fault: TlsFault.Configuration } => OfOpenSsl,
        TlsException { Refusal: { Fault: CertificateFault.Expired, Certificate: { } certificate } } => OfDates(certificate),
        TlsException when step == CheckStep.Proxy => "Correct http-proxy or http-proxy-ca-file in the file, or ask the proxy's operator.",
        TlsException { Refusal: { HasOtherName: true, Certificate: { } certificate } } =>
            $"The certificate is for {NameOf(certificate)}. If that is this network's login page, log in with a browser. "
            + "Otherwise correct the server URL or server-tls.server-name in the file, or ask the server's operator.",
        TlsException { Refusal: { Certificate: { } certificate } refusal } => OfCertificate(refusal.Fault, certificate),
        TlsException { Fault: TlsFault.ClientCertificate } => OfClientCertificate,
        TlsException { Fault: TlsFault.NoTls } => "Check the server's port in the file. If it is correct, ask the server's operator.",
        OperationCanceledException when step is CheckStep.Tls or CheckStep.WebSocket or CheckStep.Packets => OfSilence(step),
        _ => OfCause(step, DialRefusalException.Of(failure)) ?? OfStep(step, failure),
    };

    private string? OfCause(string step, DialCause? cause) => cause switch
    {
        DialCause.ProxyLogin => "Add the credentials to the file: http-proxy: http://USER:PASSWORD@HOST:PORT",
        DialCause.ProxyLoginScheme => $"Set http-proxy in the file to a helper proxy, or have the proxy allow {server.Host} without a login.",
        DialCause.ClientCertificate => OfClientCertificate,
        DialCause.NoAnswer when step == CheckStep.WebSocket && server.Scheme == "wss" =>
            $"Ask the server's operator whether the server requires a client certificate or rejects yours. If neither is the case: {OfWebSocket}",
        _ => null,
    };

    private string OfStep(string step, Exception failure) => step switch
    {
        CheckStep.Name or CheckStep.Tcp when proxy is not null =>
            "Correct the proxy's address (http-proxy in the file), and make sure that this machine can reach it.",
        CheckStep.Name => $"Correct the server URL in the file, or make sure that this machine can resolve {server.Host}. {ProxyHint}",
        CheckStep.Tcp => $"Allow outbound TCP to {server.Host}, port {server.Port}, in the firewall. {ProxyHint}",
        CheckStep.Proxy => $"Configure the proxy to allow CONNECT to {server.Host}:{server.Port}, or set a different http-proxy in the file.",
        CheckStep.Tls => OfTls,
        CheckStep.Credential => "Put the secret or token from the server's operator into that file.",
        _ when failure is TunnelException { Error: TunnelError.Draining or TunnelError.TooManyTunnels } =>
            "The server is not accepting tunnels. Try again in a minute, and contact its operator if this persists.",
        CheckStep.WebSocket => OfWebSocket,
        _ => "Try again. If it still fails, send this output to the server's operator.",
    };

    // The MTU advice also applies to the TLS and WebSocket steps, because a certificate or token can fill a packet.
    private string OfSilence(string step) => step switch
    {
        CheckStep.Tls when isWindows => $"{WindowsUpdate}. The download hangs if a firewall silently drops that connection, "
            + $"so configure the firewall to allow it or reject it explicitly. {OfTls} {OfMtu}",
        CheckStep.Tls => $"{OfTls} {OfMtu}",
        CheckStep.WebSocket => $"{OfWebSocket} {OfMtu}",
        _ => OfMtu,
    };

    private string OfCertificate(CertificateFault fault, X509Certificate2 certificate) => fault switch
    {
        CertificateFault.NotTrusted =>
            $"The certificate is issued by {certificate.Issuer}. If that is your firewall or proxy, it inspects TLS: exempt {server.Host} from inspection, "
            + "or trust its CA with server-tls.ca-file. "
            + (isWindows && tls.TrustsSystem
                ? $"If it is a public CA: {WindowsUpdate}. Allow that download, or ask the server's operator for a file that includes the root certificate."
                : "Otherwise ask the server's operator."),
        CertificateFault.IncompleteChain =>
            "Ask the server's operator to configure the full chain, including the intermediate certificates. "
            + $"If {certificate.Issuer} is your own CA, trust it with server-tls.ca-file.",
        _ => $"Ask the server's operator to replace the certificate {certificate.Subject}, issued by {certificate.Issuer}.",
    };

    private string OfDates(X509Certificate2 certificate)
    {
        DateTimeOffset begin = certificate.NotBefore.ToUniversalTime(), end = certificate.NotAfter.ToUniversalTime();
        return $"The certificate {certificate.Subject} is valid from {Timestamp.Format(begin)} to {Timestamp.Format(end)}. "
            + $"This machine's clock shows {Timestamp.Format(now)}. If that is wrong, set the clock. Otherwise ask the certificate's owner to renew it.";
    }

    private static string NameOf(X509Certificate2 certificate) =>
        certificate.GetNameInfo(X509NameType.DnsName, forIssuer: false) is [_, ..] name ? name : certificate.Subject;
}

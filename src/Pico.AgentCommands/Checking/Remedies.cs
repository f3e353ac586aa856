using System.Security.Cryptography.X509Certificates;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Core;
using Pico.Core.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.AgentCommands.Checking;

/// <summary>Advice for an administrator about a failed step. It depends on the failure's type and cause, never on its message.</summary>
/// <param name="server">The server that is checked.</param>
/// <param name="tls">The TLS settings for that server.</param>
/// <param name="proxy">The proxy on the way, or null.</param>
/// <param name="now">This machine's time.</param>
/// <param name="isWindows">True if this machine runs Windows.</param>
/// <param name="source">Where the reader configures the agent.</param>
internal sealed class Remedies(Uri server, TlsSettings tls, HttpProxy? proxy, DateTimeOffset now, bool isWindows, SettingsSource source = SettingsSource.File)
{
    /// <summary>The remedy for an endpoint that the server refuses.</summary>
    public const string OfPermission = "Correct the endpoint, or ask the server's operator to permit it.";

    /// <summary>The remedy for an <c>openssl.cnf</c> that cannot be used.</summary>
    public const string OfOpenSsl = $"Correct that file, or {OpenSslConfiguration.WayOut}.";

    private const string OfFile = "Correct that file, or its path in the agent's configuration.";
    private const string WindowsUpdate = "Windows downloads most public root certificates and trust lists from ctldl.windowsupdate.com, bypassing http-proxy";

    private string ServerSetting => source switch
    {
        SettingsSource.File => "the server URL in the file",
        SettingsSource.Flags => "the server URL in --server",
        _ => "the server URL in the chart value injector.agent.server",
    };

    private string ProxySetting => Setting("http-proxy");

    private string CaSetting => source == SettingsSource.Chart ? $"{Setting("server-tls.ca")} or injector.agent.serverCa" : Setting("server-tls.ca-file");

    private string ProxyHint => $"If this network needs a proxy, {SetProxy("http://HOST:PORT")}";

    private string OfClientCertificate => source == SettingsSource.Chart
        ? "Agents that the controller creates cannot present a client certificate. Ask the server's operator not to require one."
        : "Get a valid client certificate from the server's operator, and set server-tls.certificate-file and server-tls.key-file.";

    private string OfMtu => isWindows
        ? "The path may drop large packets. Lower this machine's MTU, or enable TCP MSS clamping on the router."
        : "The path may drop large packets. Lower this machine's MTU, enable TCP MSS clamping on the router, or run: sysctl net.ipv4.tcp_mtu_probing=1";

    private string OfTls => $"Allow TLS to {server.Host} through the firewall unchanged, and check {ServerSetting} and the 'server-tls' settings.";

    private string OfWebSocket =>
        $"Allow WebSockets (the Upgrade header) to {server.Host} through proxies and firewalls, and check {ServerSetting}.";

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
    public string OfRefusal(DialCause? cause, Credential? credential)
    {
        if (cause == DialCause.Suspended)
            return "Nothing is wrong on this machine. Ask the server's operator to lift the suspension.";
        if (credential is { Subject: var (issuer, name) } && name.StartsWith("system:serviceaccount:", StringComparison.Ordinal))
            return OfServiceAccount(cause, issuer);
        if (cause == DialCause.TokenNotYetValid)
            return "Wait until the token is valid. If it should be valid already, correct the clock of the token's issuer or of the server.";
        if (source != SettingsSource.File)
        {
            var place = source == SettingsSource.Chart ? "the Secret in the chart value tests.agentTokenSecret" : "--token-file";
            return $"Ask the server's operator for a valid token or secret, and provide it with {place}.";
        }

        return credential is { Token.Length: > 0 }
            ? "Ask the server's operator for a new file. "
                + "If this machine generated the secret, send the operator the secret's hash, which 'pico-agent install' prints."
            : "The file has no secret. 'pico-agent install' generates one, and prints the hash that the server's operator needs.";
    }

    /// <summary>The remedy for <paramref name="step"/> on the way to the server.</summary>
    public string Of(string step, Exception failure) => failure switch
    {
        TlsException { Fault: TlsFault.File } when source == SettingsSource.Chart =>
            $"Correct {CaSetting}. The test reads a ConfigMap or Secret from the release's namespace.",
        TlsException { Fault: TlsFault.File } => OfFile,
        TlsException { Fault: TlsFault.Configuration } => OfOpenSsl,
        TlsException { Refusal: { Fault: CertificateFault.Expired, Certificate: { } certificate } } => OfDates(certificate),
        TlsException when step == CheckStep.Proxy && source == SettingsSource.Chart => $"Correct {ProxySetting}, or ask the proxy's operator.",
        TlsException when step == CheckStep.Proxy => $"Correct {ProxySetting} or {Setting("http-proxy-ca-file")}, or ask the proxy's operator.",
        TlsException { Refusal: { HasOtherName: true, Certificate: { } certificate } } =>
            $"The certificate is for {CertificateName.Of(certificate)}. If that is this network's login page, log in with a browser. "
            + $"Otherwise correct {ServerSetting} or {Setting("server-tls.server-name")}, or ask the server's operator.",
        TlsException { Refusal: { Certificate: { } certificate } refusal } => OfCertificate(refusal.Fault, certificate),
        TlsException { Fault: TlsFault.ClientCertificate } => OfClientCertificate,
        TlsException { Fault: TlsFault.NoTls } => $"Check the port of {ServerSetting}. If it is correct, ask the server's operator.",
        OperationCanceledException when step is CheckStep.Tls or CheckStep.WebSocket or CheckStep.Packets => OfSilence(step),
        _ => OfCause(step, DialRefusalException.Of(failure)) ?? OfStep(step, failure),
    };

    private string Setting(string option) => source switch
    {
        SettingsSource.File => $"{option} in the file",
        SettingsSource.Flags => $"--{option}",
        _ => $"the chart value injector.agent.config.{option}",
    };

    private string SetProxy(string url) => source == SettingsSource.File ? $"add to the file: http-proxy: {url}" : $"set {ProxySetting} to {url}";

    private string OfServiceAccount(DialCause? cause, string issuer)
    {
        var clocks = $"This machine's clock shows {Timestamp.Format(now)}. Synchronize the clocks with NTP, or raise upstream.auth.clock-skew on the servers.";
        return cause switch
        {
            DialCause.TokenNotYetValid => $"This cluster's clock is ahead of the server's. {clocks}",
            DialCause.TokenExpired => $"If the token is new, this cluster's clock is behind the server's. {clocks}",
            DialCause.TokenAudience =>
                "Set injector.agent.tokenAudience to the audience in this cluster's PicoWorkloadCluster, or in the servers' auth.issuers.",
            _ => $"This is a ServiceAccount token from the issuer {issuer}. The servers need a PicoWorkloadCluster (or an entry in auth.issuers) "
                + "with this cluster's current keys and the token's audience (injector.agent.tokenAudience). See docs/workload-clusters.md.",
        };
    }

    private string? OfCause(string step, DialCause? cause) => cause switch
    {
        DialCause.ProxyLogin => $"To log in to the proxy, {SetProxy("http://USER:PASSWORD@HOST:PORT")}",
        DialCause.ProxyLoginScheme => $"Set {ProxySetting} to a helper proxy, or have the proxy allow {server.Host} without a login.",
        DialCause.ClientCertificate => OfClientCertificate,
        DialCause.NoAnswer when step == CheckStep.WebSocket && server.Scheme == "wss" =>
            $"Ask the server's operator whether the server requires a client certificate or rejects yours. If neither is the case: {OfWebSocket}",
        _ => null,
    };

    private string OfStep(string step, Exception failure) => step switch
    {
        CheckStep.Name or CheckStep.Tcp when proxy is not null =>
            $"Correct the proxy's address ({ProxySetting}), and make sure that this machine can reach it.",
        CheckStep.Name => $"Correct {ServerSetting}, or make sure that this machine can resolve {server.Host}. {ProxyHint}",
        CheckStep.Tcp => $"Allow outbound TCP to {server.Host}, port {server.Port}, in the firewall. {ProxyHint}",
        CheckStep.Proxy => $"Configure the proxy to allow CONNECT to {server.Host}:{server.Port}, or change {ProxySetting}.",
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
            + $"or trust its CA with {CaSetting}. "
            + (isWindows && tls.TrustsSystem
                ? $"If it is a public CA: {WindowsUpdate}. Allow that download, or ask the server's operator for a file that includes the root certificate."
                : "Otherwise ask the server's operator."),
        CertificateFault.IncompleteChain =>
            "Ask the server's operator to configure the full chain, including the intermediate certificates. "
            + $"If {certificate.Issuer} is your own CA, trust it with {CaSetting}.",
        _ => $"Ask the server's operator to replace the certificate {CertificateName.Of(certificate)}, issued by {certificate.Issuer}.",
    };

    private string OfDates(X509Certificate2 certificate)
    {
        DateTimeOffset begin = certificate.NotBefore.ToUniversalTime(), end = certificate.NotAfter.ToUniversalTime();
        return $"The certificate {CertificateName.Of(certificate)} is valid from {Timestamp.Format(begin)} to {Timestamp.Format(end)}. "
            + $"This machine's clock shows {Timestamp.Format(now)}. If that is wrong, set the clock. Otherwise ask the certificate's owner to renew it.";
    }
}

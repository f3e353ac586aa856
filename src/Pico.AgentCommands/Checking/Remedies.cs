using System.Security.Cryptography.X509Certificates;
using Pico.Options;
using Pico.Options.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.AgentCommands.Checking;

/// <summary>What an administrator can do about a step that fails.</summary>
internal static class Remedies
{
    /// <summary>The remedy for a service that does not answer.</summary>
    public const string OfService = "Start the service, let this machine reach it, or correct the endpoint's address.";

    /// <summary>The remedy for an endpoint that the server refuses.</summary>
    public const string OfPermission = "Correct the endpoint in the file, or ask the server's operator to permit it.";

    private const string ProxyHint = "If this network needs a proxy, add to the file: http-proxy: http://HOST:PORT";

    /// <summary>The remedy for <paramref name="step"/> on the way to <paramref name="server"/>.</summary>
    public static string Of(string step, Exception failure, Uri server, HttpProxy? proxy) => step switch
    {
        CheckStep.Name or CheckStep.Tcp when proxy is not null => "Correct the proxy's address (http-proxy in the file), and let this machine reach it.",
        CheckStep.Name => $"Correct server in the file, or let this machine's DNS resolve {server.Host}. {ProxyHint}",
        CheckStep.Tcp => $"Allow outbound TCP to {server.Host}, port {server.Port}, in the firewall. {ProxyHint}",
        CheckStep.Proxy when failure.Message.Contains("password", StringComparison.Ordinal) =>
            "Give the login in the file: http-proxy: http://USER:PASSWORD@HOST:PORT",
        CheckStep.Proxy => $"Let the proxy allow CONNECT to {server.Host}:{server.Port}, or give another as http-proxy in the file.",
        CheckStep.Tls => $"Let TLS to {server.Host} pass the firewall unchanged, and check server and server-tls in the file.",
        CheckStep.Credential => "Put the secret or token that the server's operator has sent into that file.",
        _ when failure is TunnelException { Error: TunnelError.Draining or TunnelError.TooManyTunnels } =>
            "The server takes no tunnel now. Try again in a minute, and then tell its operator.",
        CheckStep.WebSocket => $"Let proxies and firewalls pass WebSockets (the header Upgrade) to {server.Host}, and check server in the file.",
        _ => "Try again, and then send this output to the server's operator.",
    };

    /// <summary>The remedy for a certificate that is refused.</summary>
    public static string OfCertificate(X509Certificate2 certificate, Uri server, DateTimeOffset now)
    {
        DateTimeOffset begin = certificate.NotBefore.ToUniversalTime(), end = certificate.NotAfter.ToUniversalTime();
        return now < begin || now > end
            ? $"The certificate is valid from {Timestamp.Format(begin)} to {Timestamp.Format(end)}. {OfClock(now)}"
            : $"The certificate is issued by {certificate.Issuer}. If that is your firewall or proxy, it inspects TLS: exempt {server.Host} from that, "
                + "or trust its authority with server-tls.ca-file. Otherwise ask the server's operator.";
    }

    /// <summary>The remedy for a certificate that is not valid at this machine's time.</summary>
    public static string OfClock(DateTimeOffset now) =>
        $"This machine's clock shows {Timestamp.Format(now)}. If that is wrong, set the clock. Otherwise ask the certificate's owner to renew it.";

    /// <summary>The remedy for a credential that the server refuses.</summary>
    public static string OfRefusal(bool isSuspended, bool hasCredential)
    {
        if (isSuspended)
            return "Nothing is wrong on this machine. Ask the server's operator to end the suspension.";
        return hasCredential
            ? "Ask the server's operator for a new file. If this machine has made the secret, send the operator its hash, which install prints."
            : "The file has no secret. pico-agent install makes one, and prints the hash that the server's operator needs.";
    }
}

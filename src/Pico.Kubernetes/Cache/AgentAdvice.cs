using Pico.Core.Net;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Cache;

/// <summary>
/// Advises on an agent's failure to connect, by its code. The agent's own advice names command-line options, which a pod or a PicoEndpoint does not have.
/// </summary>
internal static class AgentAdvice
{
    private const string NoClientCertificate = "Agents that the controller creates cannot present one";

    /// <summary>The text of <paramref name="fault"/> with its remedy, without a final period.</summary>
    /// <param name="fault">What is wrong.</param>
    /// <param name="endpoint">The resource whose status shows the text; null for a pod's annotation.</param>
    /// <param name="hasOwnServer">True if the pod or the resource overrides the chart's server, so that the chart's TLS values do not apply.</param>
    public static string Explain(Fault fault, PicoEndpoint? endpoint, bool hasOwnServer)
    {
        if (fault.Reason == Fault.Refused && endpoint is { Spec.IdTemplate: not null })
            return $"{fault.Text.TrimEnd('.')}. If that ID is wrong, correct the chart value clusterName";
        if (fault.Reason == Fault.NoKeys)
            return $"{fault.Text}. Ask your Pico administrator to set auth.clients, or list ServiceAccounts in 'clients' (docs/teams.md)";
        var remedy = fault.IsOfService
            ? ForService(fault.Code, endpoint)
            : ForServer(fault.Code, isSidecar: endpoint is not { IsForService: true }, hasOwnServer);
        return remedy is null ? fault.Text : $"{fault.Text}. {remedy}";
    }

    /// <summary>The remedy for an agent that cannot connect to a server, without a final period; null if no setting helps.</summary>
    public static string? ForServer(string? code, bool isSidecar, bool hasOwnServer)
    {
        var ownServer = isSidecar ? Annotation("server") : "spec.server";
        var server = hasOwnServer ? ownServer : "the chart value injector.agent.server";
        var proxy = Setting("http-proxy", "http-proxy");
        var hasTlsSettings = isSidecar || !hasOwnServer;
        return code switch
        {
            ConnectFailure.UntrustedCertificate or ConnectFailure.CertificateName when !hasTlsSettings =>
                "The server in spec.server must have a publicly trusted certificate for that hostname",
            ConnectFailure.UntrustedCertificate or ConnectFailure.TlsFile => $"Provide the server's CA with {TlsSetting("server-ca", "server-tls.ca")}",
            ConnectFailure.CertificateName =>
                $"Correct the hostname in {server}, or set the certificate's name with {TlsSetting("server-tls.server-name", "server-tls.server-name")}",
            ConnectFailure.ClientCertificate => NoClientCertificate,
            ConnectFailure.HandshakeRejected => $"Check the hostname in {server}, and that the server requires no client certificate",
            ConnectFailure.NoTls or ConnectFailure.WrongUrl => $"Check the URL's scheme, port and path in {server}",
            ConnectFailure.Proxy => $"Check the proxy's URL in {proxy}, and that the proxy allows CONNECT to the server",
            ConnectFailure.Unreachable =>
                $"Check the network, the pod's NetworkPolicies, and the URL in {server}. If the network requires a proxy, check {proxy}",
            ConnectFailure.TokenTime => "Check the clocks of this cluster and of the servers. If the token comes from a Secret, renew it",
            ConnectFailure.TokenRejected =>
                "If the servers run in another cluster, check this cluster's PicoWorkloadCluster there. If the token comes from a Secret, replace it",
            _ => null,
        };

        string TlsSetting(string annotation, string option) => hasOwnServer ? Annotation(annotation) : Setting(annotation, option);

        string Setting(string annotation, string option) =>
            (isSidecar ? $"{Annotation(annotation)} or " : "") + $"the chart value injector.agent.config.{option}";
    }

    /// <summary>Why a pod with the CA of a Service may not start, without a final period. Kubernetes gives the cause only in an Event.</summary>
    public static string ForUnmountedCa(CaCertificateReference reference) =>
        $"its container has not started yet. If this persists, check that the {reference.Kind} {reference.Name} exists in this namespace "
        + "and has the key ca.crt, or correct spec.tls.caCertificateRefs";

    private static string? ForService(string? code, PicoEndpoint? endpoint)
    {
        var isResource = endpoint is not null;
        var passThrough = $"To let clients do the TLS handshake themselves, {(isResource ? "remove spec.tls and set spec.protocol to TCP" : "use tcp://")}";
        return code switch
        {
            ConnectFailure.UntrustedCertificate or ConnectFailure.TlsFile when endpoint?.Spec.ServiceCa is { } reference =>
                $"Put the CA that signed the service's certificate into ca.crt of the {reference.Kind} {reference.Name}, or change spec.tls.caCertificateRefs",
            ConnectFailure.UntrustedCertificate => ForUnknownCa(endpoint),
            ConnectFailure.CertificateName => $"Set the certificate's name with {(isResource ? "spec.tls.serverName" : "?server-name=NAME")}",
            ConnectFailure.ClientCertificate => $"{NoClientCertificate}. {passThrough}",
            ConnectFailure.HandshakeRejected when isResource =>
                $"It may require a client certificate or older cipher suites, and a PicoEndpoint supports neither. {passThrough}",
            ConnectFailure.HandshakeRejected => "If it requires a client certificate, use tcp://. If it supports only older cipher suites, add ?ciphers=legacy",
            ConnectFailure.NoHttp2 => isResource ? "Set spec.protocol to HTTPS" : "Use https:// for HTTP/1.1",
            ConnectFailure.NoTls => isResource ? "Set spec.protocol to HTTP or H2C" : "Use http:// or h2c://",
            _ => null,
        };
    }

    // A sidecar mounts none of the application's files, so it cannot have a CA. Only an annotation can name a service outside the pod.
    private static string ForUnknownCa(PicoEndpoint? endpoint) => endpoint switch
    {
        { IsForService: true } => "Name a ConfigMap or Secret with its CA in spec.tls.caCertificateRefs",
        not null => "The connection stays inside the pod, where verification protects nothing, so set spec.tls.insecureSkipVerify",
        null => "Inside the pod, verification protects nothing, so add ?insecure=true. "
            + "For a service outside the pod, use a PicoEndpoint with serviceRef and tls.caCertificateRefs",
    };

    private static string Annotation(string name) => $"the annotation {PicoNames.Prefix}{name}";
}

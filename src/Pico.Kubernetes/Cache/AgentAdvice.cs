using Pico.Kubernetes.Resources;
using Pico.Options.Net;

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
        var remedy = fault.IsOfService
            ? ForService(fault.Code, isResource: endpoint is not null)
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

    // A sidecar mounts none of the application's files, so neither kind of endpoint can name a CA.
    private static string? ForService(string? code, bool isResource) => code switch
    {
        ConnectFailure.UntrustedCertificate when isResource =>
            "A PicoEndpoint cannot specify a CA, so use a publicly trusted certificate or set spec.tls.insecureSkipVerify",
        ConnectFailure.UntrustedCertificate => "Use a publicly trusted certificate, or add ?insecure=true to skip verification",
        ConnectFailure.CertificateName => $"Set the certificate's name with {(isResource ? "spec.tls.serverName" : "?server-name=NAME")}",
        ConnectFailure.ClientCertificate => NoClientCertificate,
        ConnectFailure.HandshakeRejected when isResource => "It may require a client certificate or older cipher suites, and a PicoEndpoint supports neither",
        ConnectFailure.HandshakeRejected => "It may require a client certificate. If it supports only older cipher suites, add ?ciphers=legacy",
        ConnectFailure.NoHttp2 => isResource ? "Set spec.protocol to HTTPS" : "Use https:// for HTTP/1.1",
        ConnectFailure.NoTls => isResource ? "Set spec.protocol to HTTP or H2C" : "Use http:// or h2c://",
        _ => null,
    };

    private static string Annotation(string name) => $"the annotation {PicoNames.Prefix}{name}";
}

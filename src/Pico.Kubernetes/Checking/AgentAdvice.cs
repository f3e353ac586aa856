using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Checking;

/// <summary>
/// Replaces the command-line settings in an agent's TLS errors with those that a PicoEndpoint or a pod offers.
/// The controller does this, because sidecars keep their version until their pods are recreated.
/// </summary>
internal static class AgentAdvice
{
    private const string TrustServer = "add --server-tls.ca-file FILE, or --server-tls.insecure for testing";
    private const string TrustService = "add ?ca=FILE, or ?insecure=true for testing";
    private const string ClientCertificate = "add ?client-certificate=FILE&client-key=FILE";
    private const string ChartCa = "the chart value injector.agent.config.server-tls.ca";

    private static readonly (string Advice, string Replacement)[] OfResource =
    [
        (TrustService, "a PicoEndpoint cannot specify a CA, so use a publicly trusted certificate or set spec.tls.insecureSkipVerify"),
        (ClientCertificate, "a PicoEndpoint cannot specify a client certificate"),
        ("add ?server-name=NAME", "set spec.tls.serverName"),
        ("add ?ciphers=legacy", "a PicoEndpoint supports neither client certificates nor older cipher suites"),
        ("use https:// for HTTP/1.1", "set spec.protocol to HTTPS"),
        ("use http://", "set spec.protocol to HTTP or H2C"),
    ];

    /// <summary>The text of <paramref name="fault"/> for the status of <paramref name="endpoint"/>.</summary>
    public static string ForResource(Fault fault, PicoEndpoint endpoint)
    {
        if (fault.IsOfService)
            return OfResource.Aggregate(Normalize(fault.Text), static (text, each) => text.Replace(each.Advice, each.Replacement, StringComparison.Ordinal));
        if (!endpoint.IsForService)
            return ForSidecar(fault.Text);
        var remedy = endpoint.Spec.Server is null ? $"set {ChartCa}" : "the server in spec.server must have a publicly trusted certificate";
        return Normalize(fault.Text).Replace(TrustServer, remedy, StringComparison.Ordinal);
    }

    /// <summary>An agent's error for an Event on its pod. A sidecar mounts none of the application's files.</summary>
    public static string ForSidecar(string error) => Normalize(error)
        .Replace(TrustServer, $"set the annotation {PicoNames.Prefix}server-ca or {ChartCa}", StringComparison.Ordinal)
        .Replace(TrustService, "add ?insecure=true to skip verification", StringComparison.Ordinal)
        .Replace(ClientCertificate, "an injected sidecar cannot present a client certificate", StringComparison.Ordinal);

    // Agents before 0.9.0 word the same advice differently.
    private static string Normalize(string error) => error
        .Replace("insecure to try", "insecure for testing", StringComparison.Ordinal)
        .Replace("insecure=true to try", "insecure=true for testing", StringComparison.Ordinal)
        .Replace(": give http", ": use http", StringComparison.Ordinal);
}

using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Endpoints;

/// <summary>Finds a <c>serviceRef</c> that defaults to HTTP although its Service port declares another <c>appProtocol</c>.</summary>
internal static class AppProtocols
{
    /// <summary>A warning that names the protocol to set; null if there is nothing to warn about.</summary>
    public static string? FindMismatch(PicoEndpoint endpoint, ClusterView view)
    {
        if (endpoint is not { SetsProtocol: false, Spec: { Protocol: null or "HTTP", ServiceRef: { Name: { } name, Port: { } port } } })
            return null;
        var declared = view.Services.Get(new(endpoint.Key.Namespace, name))?.Find(port.Value)?.AppProtocol;
        var protocol = declared?.ToLowerInvariant() switch
        {
            "https" or "kubernetes.io/wss" => "HTTPS",
            "h2c" or "kubernetes.io/h2c" => "H2C",
            "grpc" or "http2" => "H2C (or H2, if it uses TLS)",
            _ => null,
        };
        if (protocol is null)
            return null;
        return $"Port {port.Value} of the Service {name} has appProtocol {declared}, but spec.protocol is HTTP. "
            + $"Unless the port also accepts plain HTTP/1.1, set spec.protocol to {protocol}.";
    }
}

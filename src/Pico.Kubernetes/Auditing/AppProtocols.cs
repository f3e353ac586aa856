using System.Text.Json;
using k8s.Models;
using Pico.Kubernetes.Reconciling;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Auditing;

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

    /// <summary>True if the applied manifest has <c>spec.protocol</c>. Only client-side and server-side apply leave a record of the manifest.</summary>
    public static bool IsProtocolInManifest(PicoEndpoint endpoint)
    {
        var managers = endpoint.Metadata.ManagedFields ?? [];
        if (managers.Any(m => m is { Operation: "Apply", FieldsV1: JsonElement fields } && Has(fields, "f:spec", "f:protocol")))
            return true;
        if (endpoint.GetAnnotation("kubectl.kubernetes.io/last-applied-configuration") is not { } applied)
            return false;
        try
        {
            using var manifest = JsonDocument.Parse(applied);
            return Has(manifest.RootElement, "spec", "protocol");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Users can write anything into an annotation.
            return false;
        }
    }

    private static bool Has(JsonElement item, params ReadOnlySpan<string> path) =>
        path.IsEmpty || (item.ValueKind == JsonValueKind.Object && item.TryGetProperty(path[0], out var child) && Has(child, path[1..]));
}

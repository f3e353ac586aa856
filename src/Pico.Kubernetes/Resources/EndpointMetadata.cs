using System.Text.Json;
using k8s.Models;

namespace Pico.Kubernetes.Resources;

/// <summary>What a PicoEndpoint's labels, annotations and managed fields say of it.</summary>
internal static class EndpointMetadata
{
    /// <summary>
    /// Returns the customer in the PicoEndpoint's label. Returns null if there is no label, or the name is not <c>CUSTOMER-ENTRY</c>, as with a renamed copy.
    /// </summary>
    public static string? CustomerOf(PicoEndpoint endpoint) =>
        endpoint.GetLabel(PicoNames.Customer) is { } customer && endpoint.Key.Name.LastIndexOf('-') == customer.Length
        && endpoint.Key.Name.StartsWith(customer, StringComparison.Ordinal) ? customer : null;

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

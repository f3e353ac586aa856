using OpenTelemetry.Resources;
using Pico.Server.Node;

namespace Pico.Server.Observing.Tracing;

/// <summary>Who spans and metrics are from, in OpenTelemetry's words.</summary>
internal static class NodeResource
{
    /// <summary>The variables that say more, or something else, of it.</summary>
    public static readonly string[] Variables = ["OTEL_SERVICE_NAME", "OTEL_RESOURCE_ATTRIBUTES"];

    /// <summary>Describes this node in <paramref name="resource"/>. <see cref="Variables"/> override the defaults.</summary>
    public static void Describe(ResourceBuilder resource, NodeIdentity node) => resource.Clear()
        .AddService("pico-server", serviceVersion: node.Version, serviceInstanceId: node.Id)
        .AddTelemetrySdk()
        .AddEnvironmentVariableDetector(); // the last one counts
}

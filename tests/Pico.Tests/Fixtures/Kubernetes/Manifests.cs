using System.Text.Json.Nodes;
using k8s;
using Pico.Kubernetes.Resources;
using YamlDotNet.Serialization;

namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>Objects as tests write them: YAML.</summary>
internal static class Manifests
{
    public static JsonObject Parse(string yaml)
    {
        var graph = new DeserializerBuilder().WithAttemptingUnquotedStringTypeDeserialization().Build().Deserialize(new StringReader(yaml));
        return JsonNode.Parse(new SerializerBuilder().JsonCompatible().Build().Serialize(graph))!.AsObject();
    }

    /// <summary>A PicoEndpoint for pods with a label.</summary>
    public static JsonObject ForPods(string id, string app, int port = 8080, string more = "") => Parse(
        $"spec:\n  endpointId: {id}\n  selector: {{matchLabels: {{app: {app}}}}}\n  port: {port}\n{more}");

    /// <summary>A PicoEndpoint for a Service.</summary>
    public static JsonObject ForService(string id, string service, string port) =>
        Parse($"spec:\n  endpointId: {id}\n  serviceRef: {{name: {service}, port: {port}}}\n");

    /// <summary>A PicoEndpoint of the namespace shop for the ID web, as it is read; <paramref name="fields"/> are the rest of its spec.</summary>
    public static PicoEndpoint Resource(string fields, string name = "web") => KubernetesJson.Deserialize<PicoEndpoint>(
        Parse($"metadata: {{name: {name}, namespace: shop, uid: {name}}}\nspec: {{endpointId: web, {fields}}}").ToJsonString());

    /// <summary>An EndpointSlice of a Service, with one pod at port 9090.</summary>
    public static JsonObject Slice(string service, bool isReady) => Parse(
        $"metadata:\n  labels: {{kubernetes.io/service-name: {service}}}\nports: [{{port: 9090}}]\n"
        + $"endpoints: [{{addresses: [10.0.0.1], conditions: {{ready: {(isReady ? "true" : "false")}}} }}]");

    /// <summary>A pod with an agent beside it.</summary>
    public static JsonObject Sidecar(string app, bool isReady) => Parse(
        $"metadata:\n  labels: {{app: {app}, pico.dev/agent: sidecar}}\nspec:\n  containers: []\n"
        + $"status:\n  phase: Running\n  containerStatuses: [{{name: pico-agent, ready: {(isReady ? "true" : "false")}, state: {{running: {{startedAt: '2026-01-01T00:00:00Z'}}}}}}]\n");
}

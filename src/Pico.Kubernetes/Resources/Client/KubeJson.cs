using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using k8s;
using k8s.Models;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>
/// Reads and writes Kubernetes objects with generated code only. <see cref="KubernetesJson"/> would bring reflection and every kind that Kubernetes has
/// into the native program, and every server would hold their tables in memory.
/// </summary>
internal static class KubeJson
{
    private static readonly JsonSerializerOptions Options = new()
    {
        TypeInfoResolver = KubeTypes.Default,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        Converters = { new KubernetesJson.KubernetesDateTimeConverter(), new KubernetesJson.KubernetesDateTimeOffsetConverter() },
    };

    /// <summary>Writes an object as the API server expects it.</summary>
    public static string Serialize(object value) => JsonSerializer.Serialize(value, Options.GetTypeInfo(value.GetType()));

    /// <summary>Reads an object from text.</summary>
    public static T Deserialize<T>(string json) => JsonSerializer.Deserialize(json, TypeOf<T>())!;

    /// <summary>Reads an object from UTF-8.</summary>
    public static T Deserialize<T>(ReadOnlySpan<byte> json) => JsonSerializer.Deserialize(json, TypeOf<T>())!;

    /// <summary>Reads an object from a stream.</summary>
    public static T Deserialize<T>(Stream json) => JsonSerializer.Deserialize(json, TypeOf<T>())!;

    /// <summary>Reads an object from a part of a document.</summary>
    public static T Deserialize<T>(JsonElement json) => json.Deserialize(TypeOf<T>())!;

    private static JsonTypeInfo<T> TypeOf<T>() => Options.GetTypeInfo<T>();
}

/// <summary>Every kind that Pico reads or writes. A new <see cref="ResourceType{T}"/> needs a line here.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(PicoCustomer))]
[JsonSerializable(typeof(PicoEndpoint))]
[JsonSerializable(typeof(PicoWorkloadCluster))]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(Corev1Event))]
[JsonSerializable(typeof(V1ClusterRole))]
[JsonSerializable(typeof(V1ConfigMap))]
[JsonSerializable(typeof(V1DaemonSet))]
[JsonSerializable(typeof(V1DeleteOptions))]
[JsonSerializable(typeof(V1Deployment))]
[JsonSerializable(typeof(V1EndpointSlice))]
[JsonSerializable(typeof(V1Eviction))]
[JsonSerializable(typeof(V1Lease))]
[JsonSerializable(typeof(V1LimitRange))]
[JsonSerializable(typeof(V1ListMeta))]
[JsonSerializable(typeof(V1MutatingWebhookConfiguration))]
[JsonSerializable(typeof(V1Namespace))]
[JsonSerializable(typeof(V1NetworkPolicy))]
[JsonSerializable(typeof(V1Node))]
[JsonSerializable(typeof(V1Pod))]
[JsonSerializable(typeof(V1PodDisruptionBudget))]
[JsonSerializable(typeof(V1ReplicaSet))]
[JsonSerializable(typeof(V1ResourceQuota))]
[JsonSerializable(typeof(V1Secret))]
[JsonSerializable(typeof(V1Service))]
[JsonSerializable(typeof(V1ServiceAccount))]
[JsonSerializable(typeof(V1StatefulSet))]
internal sealed partial class KubeTypes : JsonSerializerContext;

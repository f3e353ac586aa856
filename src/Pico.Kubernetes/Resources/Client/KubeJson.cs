using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using k8s;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>
/// Reads and writes Kubernetes objects with generated code only. <see cref="KubernetesJson"/> falls back to reflection for a type that it does not know,
/// which passes in a unit test and fails in the native program.
/// </summary>
internal static class KubeJson
{
    private static readonly JsonSerializerOptions Options = new()
    {
        TypeInfoResolver = JsonTypeInfoResolver.Combine(SourceGenerationContext.Default, PicoResourcesJson.Default),
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        Converters = { new KubernetesJson.KubernetesDateTimeConverter(), new KubernetesJson.KubernetesDateTimeOffsetConverter() },
    };

    /// <summary>Writes an object as the API server expects it.</summary>
    public static string Serialize(object value) => JsonSerializer.Serialize(value, Options.GetTypeInfo(value.GetType()));

    /// <summary>Reads an object from text.</summary>
    public static T Deserialize<T>(string json) => JsonSerializer.Deserialize(json, TypeOf<T>())!;

    /// <summary>Reads an object from a stream.</summary>
    public static T Deserialize<T>(Stream json) => JsonSerializer.Deserialize(json, TypeOf<T>())!;

    /// <summary>Reads an object from a part of a document.</summary>
    public static T Deserialize<T>(JsonElement json) => json.Deserialize(TypeOf<T>())!;

    private static JsonTypeInfo<T> TypeOf<T>() => (JsonTypeInfo<T>)Options.GetTypeInfo(typeof(T));
}

/// <summary>The types that the Kubernetes client does not have.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(PicoEndpoint))]
[JsonSerializable(typeof(ListPage<JsonElement>))]
internal sealed partial class PicoResourcesJson : JsonSerializerContext;

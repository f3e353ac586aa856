using System.Text.Json.Serialization;
using k8s;
using k8s.Models;

namespace Pico.Kubernetes.Resources;

/// <summary>
/// What a namespace exposes under an endpoint ID: a port of the pods that <see cref="PicoEndpointSpec.Selector"/> selects, which have the agent beside
/// them, the Service that <see cref="PicoEndpointSpec.ServiceRef"/> names, or a remote service. The schema is charts/pico/files/picoendpoints.yaml.
/// </summary>
internal sealed class PicoEndpoint : IKubernetesObject<V1ObjectMeta>
{
    [JsonPropertyName("apiVersion")]
    public string ApiVersion { get; set; } = ResourceTypes.PicoEndpoints.ApiVersion;

    [JsonPropertyName("kind")]
    public string Kind { get; set; } = ResourceTypes.PicoEndpoints.Kind;

    [JsonPropertyName("metadata")]
    public V1ObjectMeta Metadata { get; set; } = new();

    [JsonPropertyName("spec")]
    public PicoEndpointSpec Spec { get; set; } = new();

    [JsonPropertyName("status")]
    public PicoEndpointStatus? Status { get; set; }

    /// <summary>Where it stands in the cluster.</summary>
    [JsonIgnore]
    public ObjectKey Key => new(Metadata.NamespaceProperty, Metadata.Name);

    /// <summary>True if an agent Deployment of its own serves it.</summary>
    [JsonIgnore]
    public bool IsForService => Spec.ServiceRef is not null;

    /// <summary>True if agents outside the cluster serve it.</summary>
    [JsonIgnore]
    public bool IsRemote => Spec.Remote is not null;

    /// <summary>True if agents beside the pods serve it.</summary>
    [JsonIgnore]
    public bool IsForSidecars => !IsForService && !IsRemote;

    /// <summary>
    /// Since when it has named its endpoint ID. Without a record, that is its creation. Null if the ID has changed, and the controller has yet to record that.
    /// The time comes from the API server's clock, because it is compared with creation timestamps.
    /// </summary>
    [JsonIgnore]
    public DateTime? ClaimedSince => Status?.Claim switch
    {
        null => Metadata.CreationTimestamp?.ToUniversalTime(),
        var claim when claim.EndpointId == Spec.EndpointId => claim.Since.UtcDateTime,
        _ => null,
    };

    /// <summary>True if the status says that its agents were given the present spec.</summary>
    [JsonIgnore]
    public bool IsProgrammed => Status is { Conditions: { } conditions } && Status.ObservedGeneration == Metadata.Generation
        && conditions.Any(condition => condition is { Type: "Programmed", Status: "True" });

    /// <summary>True if the status says that agents serve the present spec.</summary>
    [JsonIgnore]
    public bool IsServing => Status is { ReadyAgents: > 0 } && Status.ObservedGeneration == Metadata.Generation;

    /// <summary>True if its manifest is known to set <c>spec.protocol</c>. The spec cannot show that, because the API server fills in the default.</summary>
    [JsonIgnore]
    public bool SetsProtocol { get; set; }

    /// <summary>What the agents of a <c>serviceRef</c> connect to.</summary>
    public string ServiceAddress(int port) => $"{Spec.ServiceRef!.Name}.{Key.Namespace}.svc:{port}";
}

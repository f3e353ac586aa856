using System.Text.Json;
using System.Text.Json.Serialization;
using k8s;
using k8s.Models;
using Pico.Model;
using Pico.Model.WorkloadClusters;

namespace Pico.Kubernetes.Resources;

/// <summary>Another cluster whose ServiceAccount tokens the servers accept. The schema is charts/pico/files/picoworkloadclusters.yaml.</summary>
internal sealed class PicoWorkloadCluster : IKubernetesObject<V1ObjectMeta>
{
    [JsonPropertyName("apiVersion")]
    public string ApiVersion { get; set; } = ResourceTypes.PicoWorkloadClusters.ApiVersion;

    [JsonPropertyName("kind")]
    public string Kind { get; set; } = ResourceTypes.PicoWorkloadClusters.Kind;

    [JsonPropertyName("metadata")]
    public V1ObjectMeta Metadata { get; set; } = new();

    /// <summary>The raw spec, so that a field of the wrong type makes the resource invalid instead of unreadable.</summary>
    [JsonPropertyName("spec")]
    public JsonElement? Spec { get; set; }

    [JsonPropertyName("status")]
    public PicoWorkloadClusterStatus? Status { get; set; }

    /// <summary>The namespace and name.</summary>
    [JsonIgnore]
    public ObjectKey Key => new(Metadata.NamespaceProperty, Metadata.Name);

    /// <summary>The endpoint IDs of its items, including invalid ones. Empty until <see cref="ReduceSpec"/> is called.</summary>
    [JsonIgnore]
    public IReadOnlyList<string> EndpointIds { get; private set; } = [];

    /// <summary>What the status remembers of the connection; null if nothing. An unknown connection was last confirmed at its transition time.</summary>
    [JsonIgnore]
    public WorkloadClusterConnection? Stored => Status?.Connection switch
    {
        null => null,
        { Reason: PicoWorkloadClusterStatus.NeverConnected } => new(IsConnected: false, Since: null),
        { Reason: PicoWorkloadClusterStatus.NotConnected } lost => new(IsConnected: false, lost.LastTransitionTime.ToUniversalTime(), lost.Message),
        var other => new(other.Status == "True", other.LastTransitionTime.ToUniversalTime()),
    };

    /// <summary>
    /// Drops metadata that the cache does not need. Returns null once deletion has begun, so that a finalizer cannot prolong the cluster's access.
    /// </summary>
    public static PicoWorkloadCluster? Trim(PicoWorkloadCluster cluster)
    {
        cluster.Metadata.ManagedFields = null;
        cluster.Metadata.Annotations = null;
        return cluster.Metadata.DeletionTimestamp is null ? cluster : null;
    }

    /// <summary>Drops the spec, and keeps only its <see cref="EndpointIds"/>.</summary>
    public void ReduceSpec()
    {
        EndpointIds = [.. WorkloadClusterSpec.Read(Spec ?? default).Endpoints.Select(item => item.IdIn(Metadata.Name))];
        Spec = null;
    }
}

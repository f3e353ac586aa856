using System.Text.Json;
using System.Text.Json.Serialization;
using k8s;
using k8s.Models;
using Pico.Kubernetes.Resources;
using Pico.Model.Customers;

namespace Pico.Kubernetes.Customers;

/// <summary>A customer's record in the release's namespace. The schema is charts/pico/files/picocustomers.yaml.</summary>
internal sealed class PicoCustomer : IKubernetesObject<V1ObjectMeta>
{
    private CustomerRecord? _record;

    [JsonPropertyName("apiVersion")]
    public string ApiVersion { get; set; } = CustomerRecord.ApiVersion;

    [JsonPropertyName("kind")]
    public string Kind { get; set; } = CustomerRecord.Kind;

    [JsonPropertyName("metadata")]
    public V1ObjectMeta Metadata { get; set; } = new();

    /// <summary>As it was written: <see cref="CustomerRules"/> reads it, for Kubernetes as for a file.</summary>
    [JsonPropertyName("spec")]
    public JsonElement? Spec { get; set; }

    [JsonPropertyName("status")]
    public PicoCustomerStatus? Status { get; set; }

    /// <summary>Where it stands in the cluster.</summary>
    [JsonIgnore]
    public ObjectKey Key => new(Metadata.NamespaceProperty, Metadata.Name);

    /// <summary>What the spec and the labels say.</summary>
    [JsonIgnore]
    public CustomerRecord Record => _record ??= CustomerRules.Read(Metadata.Name, Spec ?? default) with { Labels = Metadata.Labels?.ToDictionary() ?? [] };

    /// <summary>The entries as they were written, also the wrong ones.</summary>
    [JsonIgnore]
    public JsonElement[] Entries =>
        Spec is { ValueKind: JsonValueKind.Object } spec && spec.TryGetProperty("endpoints", out var entries) && entries.ValueKind == JsonValueKind.Array
            ? [.. entries.EnumerateArray()]
            : [];

    /// <summary>The IDs of its entries, also of the wrong ones.</summary>
    [JsonIgnore]
    public IEnumerable<string> Ids => Record.Endpoints.Select(entry => entry.Id).Concat(Record.WrongIds).Distinct();

    /// <summary>The IDs that it holds against workloads. An entry that is removed holds nothing, even before the status says so.</summary>
    [JsonIgnore]
    public IReadOnlyList<string> HeldIds => Status?.HeldIds is { } held ? [.. Ids.Intersect(held)] : [];

    /// <summary>What is worth keeping of a resource; null once its deletion has begun, since a finalizer of somebody else must not prolong access.</summary>
    public static PicoCustomer? Trim(PicoCustomer customer)
    {
        customer.Metadata.ManagedFields = null;
        customer.Metadata.Annotations = null;
        return customer.Metadata.DeletionTimestamp is null ? customer : null;
    }

    /// <summary>True if both are the same resource with the same spec. The controller writes a status whenever an agent comes or goes.</summary>
    public static bool HaveSameSpec(PicoCustomer? before, PicoCustomer? after) =>
        before?.Metadata.Generation is { } generation && generation == after?.Metadata.Generation && before.Metadata.Uid == after.Metadata.Uid;
}

using System.Text.Json;
using System.Text.Json.Serialization;
using k8s;
using k8s.Models;
using Pico.Model.Customers;

namespace Pico.Kubernetes.Resources;

/// <summary>A customer's record in the release's namespace. The schema is charts/pico/files/picocustomers.yaml.</summary>
internal sealed class PicoCustomer : IKubernetesObject<V1ObjectMeta>
{
    private Customer? _customer;

    [JsonPropertyName("apiVersion")]
    public string ApiVersion { get; set; } = Customer.ApiVersion;

    [JsonPropertyName("kind")]
    public string Kind { get; set; } = Customer.Kind;

    [JsonPropertyName("metadata")]
    public V1ObjectMeta Metadata { get; set; } = new();

    /// <summary>The raw spec. <see cref="CustomerRules"/> parses it, just as it parses records from a file.</summary>
    [JsonPropertyName("spec")]
    public JsonElement? Spec { get; set; }

    [JsonPropertyName("status")]
    public PicoCustomerStatus? Status { get; set; }

    /// <summary>The namespace and name.</summary>
    [JsonIgnore]
    public ObjectKey Key => new(Metadata.NamespaceProperty, Metadata.Name);

    /// <summary>The record parsed from the spec and labels.</summary>
    [JsonIgnore]
    public Customer Record => _customer ??= CustomerRules.Read(Metadata.Name, Spec ?? default) with { Labels = Metadata.Labels?.ToDictionary() ?? [] };

    /// <summary>The raw entries of <c>spec.endpoints</c>, including invalid ones.</summary>
    [JsonIgnore]
    public JsonElement[] Entries =>
        Spec is { ValueKind: JsonValueKind.Object } spec && spec.TryGetProperty("endpoints", out var entries) && entries.ValueKind == JsonValueKind.Array
            ? [.. entries.EnumerateArray()]
            : [];

    /// <summary>The endpoint IDs of all entries, including invalid ones.</summary>
    [JsonIgnore]
    public IEnumerable<string> Ids => Record.Endpoints.Select(entry => entry.Id).Concat(Record.WrongIds).Distinct();

    /// <summary>
    /// The endpoint IDs reserved for this customer, which no workload can claim. Removing an entry frees its ID even before the status is updated.
    /// </summary>
    [JsonIgnore]
    public IReadOnlyList<string> HeldIds => Status?.HeldIds is { } held ? [.. Ids.Intersect(held)] : [];

    /// <summary>
    /// Drops metadata that the cache does not need. Returns null once deletion has begun, so that a finalizer cannot prolong the customer's access.
    /// </summary>
    public static PicoCustomer? Trim(PicoCustomer customer)
    {
        customer.Metadata.ManagedFields = null;
        customer.Metadata.Annotations = null;
        return customer.Metadata.DeletionTimestamp is null ? customer : null;
    }

    /// <summary>
    /// True if both are the same resource with the same spec. This filters out the status updates that occur whenever an agent comes or goes.
    /// </summary>
    public static bool HaveSameSpec(PicoCustomer? before, PicoCustomer? after) =>
        before?.Metadata.Generation is { } generation && generation == after?.Metadata.Generation && before.Metadata.Uid == after.Metadata.Uid;
}

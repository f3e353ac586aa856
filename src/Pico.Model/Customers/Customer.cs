using System.Collections.ObjectModel;
using Pico.Core.Customers;
using Pico.Core.Endpoints;

namespace Pico.Model.Customers;

/// <summary>One customer, as a PicoCustomer or a document of the customers file describes it. <see cref="CustomerRules"/> reads it.</summary>
/// <remarks>
/// A customer that tries to register another's ID gets the same answer as for an unknown ID, so it learns nothing of other customers.
/// </remarks>
/// <param name="Name">The customer, a DNS label in lower case.</param>
/// <param name="Credentials">The secrets that admit its agents.</param>
/// <param name="Endpoints">What its agents may register.</param>
/// <param name="IsSuspended">True if no agent is admitted for now.</param>
public sealed record Customer(string Name, IReadOnlyList<CustomerCredential> Credentials, IReadOnlyList<CustomerEndpoint> Endpoints, bool IsSuspended)
{
    /// <summary>The <c>apiVersion</c> of a record's document.</summary>
    public const string ApiVersion = "pico.dev/v1alpha1";

    /// <summary>The <c>kind</c> of a record's document.</summary>
    public const string Kind = "PicoCustomer";

    /// <summary>The ServiceAccounts that may reach its endpoints (<see cref="CustomerClients"/>).</summary>
    public IReadOnlyList<string> Clients { get; init; } = [];

    /// <summary>The document's validation errors, each naming the field and the fix. Invalid list items are omitted from the record.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>The IDs of invalid entries. They stay reserved, but are unreachable.</summary>
    public IReadOnlyList<string> WrongIds { get; init; } = [];

    /// <summary>
    /// True if a mistake in the document may have made an entry's name unreadable. Every <c>CUSTOMER-NAME</c> ID without a valid entry then counts as invalid.
    /// </summary>
    public bool HasUnknownIds { get; init; }

    /// <summary>The document's labels, which do not affect access.</summary>
    public IReadOnlyDictionary<string, string> Labels { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Compares by value, including the collections.</summary>
    public bool Equals(Customer? other) =>
        other is not null
        && (Name, IsSuspended, HasUnknownIds) == (other.Name, other.IsSuspended, other.HasUnknownIds)
        && Credentials.SequenceEqual(other.Credentials)
        && Endpoints.SequenceEqual(other.Endpoints)
        && Clients.SequenceEqual(other.Clients)
        && Problems.SequenceEqual(other.Problems)
        && WrongIds.SequenceEqual(other.WrongIds)
        && Labels.Count == other.Labels.Count
        && Labels.All(label => other.Labels.GetValueOrDefault(label.Key) == label.Value);

    /// <inheritdoc/>
    public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);
}

/// <summary>One secret of a customer.</summary>
/// <param name="Sha256">Its hash (<see cref="CustomerSecret.Hash"/>).</param>
/// <param name="Expires">When the secret expires; null if never.</param>
public sealed record CustomerCredential(string Sha256, DateTimeOffset? Expires = null)
{
    /// <summary>Its name in status and logs.</summary>
    public string Fingerprint => CustomerSecret.Fingerprint(Sha256);
}

/// <summary>One entry of a record's <c>endpoints</c>.</summary>
/// <param name="Name">The entry's name, which has no hyphen.</param>
/// <param name="Id">The endpoint ID, <c>CUSTOMER-NAME</c>.</param>
public sealed record CustomerEndpoint(string Name, string Id)
{
    /// <summary>The index in <c>spec.endpoints</c>, by which the controller finds Kubernetes-only fields such as <c>from</c>.</summary>
    public int Index { get; init; }

    /// <summary>One of <see cref="CustomerRules.Protocols"/>. Null if the entry has neither protocol nor port: it then permits any.</summary>
    public string? Protocol { get; init; }

    /// <summary>The port of the entry's Kubernetes Service; null if agents may register the ID, but it gets no Service.</summary>
    public int? Port { get; init; }

    /// <summary>True if the entry has a <c>from</c> field, which restricts who may connect. Only Kubernetes enforces it.</summary>
    public bool HasFrom { get; init; }

    /// <summary>True if the endpoint is also reachable through the proxy and passthrough ports.</summary>
    public bool IsPublic { get; init; }

    /// <summary>The endpoint settings that the nodes enforce.</summary>
    public EndpointPolicy Policy { get; init; } = EndpointPolicy.None;

    /// <summary>True if its protocol is TCP.</summary>
    public bool IsTcp => Protocol == "TCP";
}

using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Issuers;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>What one generation of a PicoWorkloadCluster permits to the pods of one namespace. Immutable.</summary>
internal sealed class WorkloadClusterRights
{
    private readonly WorkloadClusterTerms _terms;
    private readonly IReadOnlyList<WorkloadClusterKey>? _keys;
    private readonly string[] _itemIds;

    /// <summary>Collects the rule and the valid items of <paramref name="namespace"/>, for a token signed by the key <paramref name="thumbprint"/>.</summary>
    public WorkloadClusterRights(WorkloadClusterTerms terms, string @namespace, string thumbprint)
    {
        _terms = terms;
        _keys = terms.Keys?.Current;
        // The key takes the place of a customer's secret, so its items end with it. A set that is unread or unreadable has removed nothing.
        var isKeyRemoved = _keys is [_, ..] && !_keys.Any(key => key.Thumbprint == thumbprint);
        var items = terms.Items.Where(item => item.Entry is not null && item.Namespace == @namespace);
        _itemIds = isKeyRemoved ? [] : [.. items.Select(static item => item.Id)];
        Endpoints = ServiceAccountToken.EndpointsOf(terms.Issuer, @namespace).With(_itemIds);
    }

    /// <summary>The endpoints that the pods may register. An item names its ID in full.</summary>
    public EndpointPatterns Endpoints { get; }

    /// <summary>True if these are still the rights under <paramref name="terms"/> and its present keys.</summary>
    public bool AreOf(WorkloadClusterTerms terms) => terms == _terms && ReferenceEquals(terms.Keys?.Current, _keys);

    /// <summary>True if an item gives them <paramref name="endpointId"/>, in either case.</summary>
    public bool HasItem(string endpointId) => _itemIds.AsSpan().Contains(endpointId, StringComparer.OrdinalIgnoreCase);
}

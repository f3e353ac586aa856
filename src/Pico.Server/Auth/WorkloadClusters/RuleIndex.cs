using Pico.Model;
using Pico.Server.Auth.Issuers;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>Finds the workload clusters whose rules permit an endpoint ID, without a look at each cluster. Immutable.</summary>
internal sealed class RuleIndex
{
    // The value is the only cluster that has this ID or prefix in a rule, or null if several have.
    private readonly Dictionary<string, SiteId?> _ids = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, SiteId?> _prefixes = new(StringComparer.OrdinalIgnoreCase);
    private readonly int[] _prefixLengths;

    // By the IDs that rules name in full.
    private readonly Dictionary<string, HashSet<string>> _namespaces = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Indexes the rules of all namespaces of <paramref name="clusters"/>.</summary>
    public RuleIndex(IEnumerable<IssuerOptions> clusters)
    {
        foreach (var cluster in clusters)
        {
            var site = new SiteId(SiteId.Cluster, cluster.Name);
            foreach (var pattern in cluster.Namespaces.Values.SelectMany(static rule => rule))
            {
                var (index, key) = pattern.EndsWith('*') ? (_prefixes, pattern[..^1]) : (_ids, pattern);
                index[key] = index.GetValueOrDefault(key, site) == site ? site : null;
            }

            foreach (var (name, rule) in cluster.Namespaces)
                AddNamespace(name.Trim(), rule);
        }

        _prefixLengths = [.. _prefixes.Keys.Select(static prefix => prefix.Length).Distinct()];
    }

    /// <summary>True if rules name <paramref name="endpointId"/> in full, and none of them is for a namespace called <paramref name="name"/>.</summary>
    public bool IsForOtherNamespaces(string endpointId, string name) => _namespaces.GetValueOrDefault(endpointId)?.Contains(name) == false;

    /// <summary>The only cluster that may register <paramref name="endpointId"/>, or the ID itself if several may. Null if none may.</summary>
    /// <param name="endpointId">The ID.</param>
    /// <param name="needsName">True if only rules count that name the ID in full.</param>
    public SiteId? FindSite(string endpointId, bool needsName)
    {
        var isPermitted = _ids.TryGetValue(endpointId, out var only);
        var prefixes = _prefixes.GetAlternateLookup<ReadOnlySpan<char>>();
        foreach (var length in needsName ? [] : _prefixLengths)
        {
            if (length > endpointId.Length || !prefixes.TryGetValue(endpointId.AsSpan(0, length), out var cluster))
                continue;
            only = !isPermitted || only == cluster ? cluster : null;
            isPermitted = true;
        }

        return isPermitted ? only ?? new(SiteId.SharedEndpoint, endpointId) : null;
    }

    private void AddNamespace(string name, IEnumerable<string> rule)
    {
        foreach (var endpointId in rule.Where(static pattern => !pattern.EndsWith('*')))
        {
            if (!_namespaces.TryGetValue(endpointId, out var names))
                _namespaces[endpointId] = names = new(StringComparer.OrdinalIgnoreCase);
            names.Add(name);
        }
    }
}

using Pico.Model;
using Pico.Server.Auth.Issuers;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>The workload clusters after one change. Its parts are built at their first use, so a burst of changes does not build them each time.</summary>
internal sealed class WorkloadClusterSnapshot
{
    private readonly Lazy<WorkloadClusterIndex> _index;
    private readonly Lazy<RuleIndex> _rules;
    private readonly Lazy<WorkloadClusterSetup[]> _setups;
    private readonly Lazy<Dictionary<string, WorkloadClusterSetup>> _setupsByName;

    /// <summary>Takes the issuers in the options and the resources, each in their order of precedence.</summary>
    public WorkloadClusterSnapshot(IReadOnlyList<ConfiguredIssuer> configured, (WorkloadCluster Cluster, WorkloadClusterTerms Terms)[] ranked)
    {
        Ranked = ranked;
        _index = new(() => new(ranked));
        var issuers = configured.Where(static issuer => issuer.IsWorkloadCluster).Select(static issuer => issuer.Named!);
        _rules = new(() => new(issuers.Concat(ranked.Select(static entry => entry.Terms.Issuer))));
        _setups = new(() =>
            [.. WorkloadClusterFindings.Describe(configured, [.. ranked.Select(entry => entry.Terms)]).OrderBy(setup => setup.Name, StringComparer.Ordinal)]);
        _setupsByName = new(() => Setups.ToDictionary(setup => setup.Name));
    }

    /// <summary>The resources, in their order of precedence.</summary>
    public (WorkloadCluster Cluster, WorkloadClusterTerms Terms)[] Ranked { get; }

    /// <summary>Finds the resources by their keys.</summary>
    public WorkloadClusterIndex Index => _index.Value;

    /// <summary>Finds the clusters by the endpoints that their rules permit.</summary>
    public RuleIndex Rules => _rules.Value;

    /// <summary>All workload clusters for the status, sorted by name.</summary>
    public IReadOnlyList<WorkloadClusterSetup> Setups => _setups.Value;

    /// <summary>One of the <see cref="Setups"/>; null if there is none of that name.</summary>
    public WorkloadClusterSetup? Find(string name) => _setupsByName.Value.GetValueOrDefault(name);
}

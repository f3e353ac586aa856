using Pico.Model;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>Finds issuers that would accept the same tokens, such as clusters that were cloned from one disk image. It only reports them.</summary>
internal sealed class KeyRivals
{
    private const string Remedy = "Check that the keys of both came from the right cluster, and give each cluster its own ServiceAccount signing key.";

    private readonly Dictionary<IssuerOptions, Holder> _holders = [];
    private readonly ILookup<string, Holder> _byKey;

    /// <summary>Takes the issuers in the options and the resources, each in their order of precedence.</summary>
    public KeyRivals(IEnumerable<ConfiguredIssuer> configured, IReadOnlyList<WorkloadClusterTerms> resources)
    {
        var suspended = resources.Where(static terms => terms.Resource.Spec.IsSuspended).Select(static terms => terms.Resource.Name).ToHashSet();
        Holder[] ranked =
        [
            .. configured.Select(issuer => new Holder(issuer.Named, issuer.Rules, [.. issuer.Keys.Thumbprints])
            {
                IsSuspended = issuer.IsWorkloadCluster && suspended.Contains(issuer.Named!.Name),
            }),
            .. resources.Where(static terms => terms.Exclusion is null).Select(HolderOf),
        ];
        _byKey = ranked.SelectMany(static holder => holder.Keys, static (holder, key) => (holder, key)).ToLookup(pair => pair.key, pair => pair.holder);
        foreach (var holder in ranked.Where(static holder => holder.Issuer is not null))
            _holders[holder.Issuer!] = holder;
    }

    /// <summary>Returns what to report for <paramref name="issuer"/>, or null if it has no rival. The message begins with the rival.</summary>
    /// <param name="issuer">One of the issuers.</param>
    /// <param name="isShutOut">True if others take precedence for all of its keys, and no mistake in its spec is its fault already.</param>
    public WorkloadClusterFinding? Find(IssuerOptions issuer, out bool isShutOut)
    {
        var holder = _holders[issuer];
        var winners = holder.Keys.Select(key => _byKey[key].First(holder.Overlaps)).ToArray();
        // A cluster has one fault. As a warning, the rival is reported beside the mistake.
        isShutOut = winners.Length > 0 && !winners.Contains(holder) && !holder.HasMistakes;
        if (winners.Where(winner => winner != holder).MinBy(static winner => winner.IsSuspended) is { } first)
            return WorkloadClusterFinding.Of(HealthCause.KeyInUse, ExplainWinner(first)) with { IsRivalSuspended = first.IsSuspended };
        if (FindOther(holder, holder.Overlaps) is { } second)
            return WorkloadClusterFinding.Of(HealthCause.KeyShared, ExplainLoser(second));
        return FindOther(holder, holder.SharesPodsWith) is { } twin ? WorkloadClusterFinding.Of(HealthCause.KeyShared, ExplainAudiences(twin)) : null;
    }

    private static Holder HolderOf(WorkloadClusterTerms terms) =>
        new(terms.Issuer, terms.Issuer.Tokens, [.. (terms.Keys?.Current ?? []).Select(key => key.Thumbprint)])
        {
            IsSuspended = terms.Resource.Spec.IsSuspended,
            HasMistakes = terms.Problems.Count > 0,
        };

    private static string ExplainWinner(Holder rival) =>
        $"{rival} has the same key and takes precedence, so its rules apply to all agents with that key. {Remedy}";

    private static string ExplainLoser(Holder rival) =>
        $"{rival} has the same key. This cluster takes precedence, so the other's agents count as this one's, and can serve its spec.endpoints. "
        + $"Deleting this one reassigns them. {Remedy}";

    private static string ExplainAudiences(Holder rival) =>
        $"{rival} has the same key and another audience, but a pod can request a token for either, and serve its spec.endpoints. {Remedy}";

    private Holder? FindOther(Holder holder, Func<Holder, bool> isRival) =>
        holder.Keys.SelectMany(key => _byKey[key]).FirstOrDefault(other => other != holder && isRival(other));

    private sealed class Holder(IssuerOptions? issuer, TokenAuthOptions rules, string[] keys)
    {
        private readonly TokenAuthOptions _rules = rules;

        public IssuerOptions? Issuer => issuer;

        public string[] Keys => keys;

        public bool IsSuspended { get; init; }

        public bool HasMistakes { get; init; }

        public bool Overlaps(Holder other) => SharedKeys.Overlap(_rules, other._rules);

        public bool SharesPodsWith(Holder other) => other.Issuer is { IsOfServiceAccounts: true } && !SharedKeys.Differ(_rules.Issuer, other._rules.Issuer);

        public override string ToString() => issuer switch
        {
            null => "The upstream port",
            { IsResource: true } => $"PicoWorkloadCluster {issuer.Name}",
            { IsLocal: true } => $"The issuer '{issuer.Name}' (the servers' own cluster)",
            _ => $"The issuer '{issuer.Name}'",
        };
    }
}

using Pico.Model;
using Pico.Server.Auth.Issuers;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>Finds issuers that would accept the same tokens, such as clusters that were cloned from one disk image. It only reports them.</summary>
internal sealed class KeyRivals
{
    private const string Remedy = "Check that the keys came from the right cluster, and give each cluster its own ServiceAccount signing key.";

    private readonly Dictionary<IssuerOptions, Holder> _holders = [];
    private readonly ILookup<string, Holder> _byKey;

    /// <summary>Takes the issuers in the options and the resources in effect, each in their order of precedence.</summary>
    public KeyRivals(IEnumerable<ConfiguredIssuer> configured, IEnumerable<ClusterTerms> resources)
    {
        Holder[] ranked =
        [
            .. configured.Select(static issuer => new Holder(issuer.Named, issuer.Rules, [.. issuer.Keys.Thumbprints])),
            .. resources.Select(static terms => new Holder(terms.Issuer, terms.Issuer.Tokens, [.. (terms.Keys?.Current ?? []).Select(key => key.Thumbprint)])),
        ];
        _byKey = ranked.SelectMany(static holder => holder.Keys, static (holder, key) => (holder, key)).ToLookup(pair => pair.key, pair => pair.holder);
        foreach (var holder in ranked.Where(static holder => holder.Issuer is not null))
            _holders[holder.Issuer!] = holder;
    }

    /// <summary>Returns what to report for <paramref name="issuer"/>, or null if it has no rival.</summary>
    /// <param name="issuer">One of the issuers.</param>
    /// <param name="isShutOut">True if others take precedence for all of its keys.</param>
    public WorkloadClusterFinding? Find(IssuerOptions issuer, out bool isShutOut)
    {
        var holder = _holders[issuer];
        var winners = holder.Keys.Select(key => _byKey[key].First(holder.Overlaps)).ToArray();
        isShutOut = winners.Length > 0 && !winners.Contains(holder);
        if (Array.Find(winners, winner => winner != holder) is { } first)
            return new(ClusterFindings.KeyInUse, Explain(first, holder));
        if (FindOther(holder, holder.Overlaps) is { } second)
            return new(ClusterFindings.KeyShared, Explain(holder, second));
        return FindOther(holder, holder.SharesPodsWith) is { } twin ? new(ClusterFindings.KeyShared, ExplainAudiences(holder, twin)) : null;
    }

    private static string Explain(Holder first, Holder second) =>
        $"The same key is in {first} and {second}. Agents with that key belong to the first, and deleting the first reassigns them to the second. {Remedy}";

    private static string ExplainAudiences(Holder one, Holder other) =>
        $"The same key is in {one} and {other}. Their audiences differ, but a pod can request a token for either. {Remedy}";

    private Holder? FindOther(Holder holder, Func<Holder, bool> isRival) =>
        holder.Keys.SelectMany(key => _byKey[key]).FirstOrDefault(other => other != holder && isRival(other));

    private sealed class Holder(IssuerOptions? issuer, TokenAuthOptions rules, string[] keys)
    {
        private readonly TokenAuthOptions _rules = rules;

        public IssuerOptions? Issuer => issuer;

        public string[] Keys => keys;

        public bool Overlaps(Holder other) => SharedKeys.Overlap(_rules, other._rules);

        public bool SharesPodsWith(Holder other) => other.Issuer is { IsOfServiceAccounts: true } && !SharedKeys.Differ(_rules.Issuer, other._rules.Issuer);

        public override string ToString() => issuer switch
        {
            null => "the upstream port's own keys",
            { IsResource: true } => $"PicoWorkloadCluster {issuer.Name}",
            { IsLocal: true } => $"the issuer '{issuer.Name}' (the servers' own cluster)",
            _ => $"the issuer '{issuer.Name}'",
        };
    }
}

using Microsoft.IdentityModel.JsonWebTokens;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>Finds the PicoWorkloadClusters that could have signed a token, at a cost that does not grow with their number. Immutable.</summary>
internal sealed class WorkloadClusterIndex
{
    private readonly ILookup<string, Candidate> _byKeyId;
    private readonly ILookup<string, TokenKeys> _urlsByIssuer;

    /// <summary>Indexes the present keys of <paramref name="ranked"/>, which are in their order of precedence.</summary>
    public WorkloadClusterIndex(IEnumerable<(WorkloadCluster Cluster, WorkloadClusterTerms Terms)> ranked)
    {
        var active = ranked.Where(static entry => entry.Terms is { Exclusion: null, Keys: not null }).ToArray();
        _byKeyId = active
            .SelectMany(static entry => entry.Terms.Keys!.Current, static (entry, key) => new Candidate(entry.Cluster, entry.Terms, key))
            .ToLookup(static candidate => candidate.Key.Id, StringComparer.Ordinal);
        _urlsByIssuer = active
            .Where(static entry => entry.Terms.Keys!.IsRemote)
            .ToLookup(static entry => entry.Terms.Issuer.Tokens.Issuer, static entry => entry.Terms.Keys!.Source, StringComparer.Ordinal);
    }

    /// <summary>False for a token that no resource can accept, because resources have only public keys, each with a <c>kid</c>.</summary>
    public static bool CouldAccept(JsonWebToken token) =>
        !string.IsNullOrEmpty(token.Kid) && token.Alg is ['R' or 'E', ..] && TokenAlgorithm.All.Contains(token.Alg);

    /// <summary>The key sets whose URLs could have a new key for the tokens of <paramref name="issuer"/>.</summary>
    public IEnumerable<TokenKeys> UrlsOf(string issuer) => _urlsByIssuer[issuer];

    /// <summary>
    /// Returns the verdict of the first resource that would accept <paramref name="token"/>, or else of the first whose key has signed it.
    /// A suspended resource keeps its place, so the caller must still ask <see cref="WorkloadClusterGrant.FindWithdrawal"/>.
    /// </summary>
    public async ValueTask<TokenResult> VerifyAsync(JsonWebToken token)
    {
        // Each key is tried once, also if a thousand clones of one disk image have it.
        var candidates = _byKeyId[token.Kid]
            .OrderByDescending(candidate => candidate.Terms.AcceptsIssuer(token.Issuer) && candidate.Terms.AcceptsAudience(token.Audiences))
            .DistinctBy(static candidate => candidate.Key.Thumbprint);
        TokenResult? result = null;
        foreach (var (cluster, terms, key) in candidates)
        {
            result = await terms.Verifier!.TryVerifyAsync(token, key.Verifying);
            if (result.Value.Token is { } verified)
                return TokenResult.Valid(verified with { Grant = new(cluster, key.Thumbprint, token.Issuer, [.. token.Audiences], verified.AccountNamespace) });
            if (!result.Value.IsKeyMissing)
                break;
        }

        return result ?? TokenVerifier.UnknownKey(token);
    }

    private sealed record Candidate(WorkloadCluster Cluster, WorkloadClusterTerms Terms, WorkloadClusterKey Key);
}

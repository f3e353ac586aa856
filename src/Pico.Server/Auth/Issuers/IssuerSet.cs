using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.JsonWebTokens;
using Pico.Server.Auth.Keys;
using Pico.Server.Auth.Platform;
using Pico.Server.Auth.WorkloadClusters;

namespace Pico.Server.Auth.Issuers;

/// <summary>
/// The issuers that a port accepts: (1) the port's own keys, (2) the named issuers, (3) the PicoWorkloadClusters. The verifying key identifies a token's
/// issuer, and the first that accepts it wins. If no key matches, the issuers whose <c>iss</c> could match reload their keys, and the token is checked again.
/// They reload independently, so an unreachable one blocks no other.
/// </summary>
internal sealed class IssuerSet : IAsyncDisposable
{
    private readonly ConfiguredIssuer[] _issuers;
    private readonly TimeProvider _time;
    private int _keysVersion;

    /// <summary>Reads nothing yet; <paramref name="prefix"/> is the options' prefix, such as <c>upstream.auth</c>.</summary>
    public IssuerSet(
        TokenAuthOptions options, IReadOnlyList<IssuerOptions> named, PlatformAccess? platform, string prefix, TimeProvider time,
        ILogger logger, UpstreamAuth? agents = null)
    {
        var issuers = new List<ConfiguredIssuer>();
        if (options.HasKeys || named.Count == 0)
            Add(options, prefix, null, null); // 1
        foreach (var issuer in named) // 2
            Add(issuer.Tokens, OptionOf(issuer), issuer, issuer.HasPlatformKeys ? platform : null);

        _issuers = [.. issuers];
        _time = time;
        var asksForTokens = options.IsEnabled || named.Count > 0;
        if (agents is not null) // 3
            Clusters = new(options.WorkloadClusterSource, new(asksForTokens, _issuers, options.ClockSkew, agents.ClientAudience), time, logger);
        // Such a rule leaves its namespace to the rule for "*".
        foreach (var issuer in named)
        {
            foreach (var name in issuer.Namespaces.Keys.Where(name => !IssuerRules.IsNamespace(name)))
                AuthLog.NoNamespace(logger, OptionOf(issuer), name);
        }

        string OptionOf(IssuerOptions issuer) => issuer.IsImplied ? prefix : $"{prefix}.issuers[{issuer.Name}]";

        void Add(TokenAuthOptions rules, string name, IssuerOptions? issuer, PlatformAccess? otherKeys)
        {
            var keys = new TokenKeys(rules, name, time, logger, otherKeys);
            keys.Changed += NoteNewKeys;
            var audience = new AudienceCheck(rules.Audience, issuer is { IsImplied: true } ? name : $"{name}.audience", logger);
            var verifier = new TokenVerifier(rules, keys, time, issuer, audience)
            {
                MinClockSkew = options.ClockSkew,
                RefusesOtherAudiences = issuer is null,
                ReadsEndpoints = prefix != AuthSettings.AdminPrefix,
            };
            issuers.Add(new(name, issuer, rules, keys, verifier));
        }
    }

    /// <summary>Raised after <see cref="KeysVersion"/> has changed.</summary>
    public event Action? KeysChanged;

    /// <summary>The issuers in the options.</summary>
    public IReadOnlyList<ConfiguredIssuer> Issuers => _issuers;

    /// <summary>The issuers that are resources; null at all ports but the upstream port.</summary>
    public WorkloadClusterStore? Clusters { get; }

    /// <summary>Another number whenever an issuer in the options has other keys.</summary>
    public int KeysVersion => Volatile.Read(ref _keysVersion);

    /// <summary>
    /// True once some issuer had a key: another's that cannot be reached is no reason to serve nobody.
    /// Also true if there are only broken key files of workload clusters, since no fetch is worth waiting for then.
    /// </summary>
    public bool HasKeys => Array.Exists(_issuers, static i => i.Keys.HadKeys) || Clusters is { HadKeys: true } || (HasWorkloadCluster && AllLackKeys);

    private bool HasWorkloadCluster => Array.Exists(_issuers, static i => i.IsWorkloadCluster);

    private bool AllLackKeys => Array.TrueForAll(_issuers, static i => i.Keys.Lack is not null);

    /// <summary>Offers the <c>local</c> issuers of <paramref name="agents"/> as fallbacks for discovery. Call it before the start.</summary>
    public void UseFallbacks(IssuerSet agents)
    {
        var locals = Array.FindAll(agents._issuers, static issuer => issuer is { Named.IsLocal: true, Rules.HasKeys: true });
        if (locals.Length == 0)
            return;
        foreach (var discovered in _issuers.SelectMany(static issuer => issuer.Keys.Sources).OfType<DiscoveredKeySource>())
        {
            discovered.LocalIssuers = locals;
            discovered.OwnTokenChanged += NoteNewKeys;
            foreach (var local in locals)
                local.Keys.Changed += NoteNewKeys;
        }
    }

    /// <summary>
    /// Reads the keys. Throws <see cref="FormatException"/> that names the option when one is wrong, or when there is no key at all.
    /// A workload cluster's keys neither fail nor delay the start.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        Clusters?.Start();
        foreach (var issuer in _issuers.Where(static i => i.IsWorkloadCluster))
            issuer.Keys.StartInBackground();
        await Task.WhenAll(_issuers.Where(static i => !i.IsWorkloadCluster).Select(i => i.Keys.StartAsync(cancellationToken)));
        // One issuer whose keys were all taken back must not keep the server from starting for the others.
        if (AllLackKeys && !HasWorkloadCluster)
            throw new FormatException(string.Join("; ", _issuers.Select(i => i.Keys.Lack)));
    }

    /// <summary>Verifies a token (without <c>Bearer</c>), and waits for keys as long as their fetch takes.</summary>
    public ValueTask<TokenResult> VerifyAsync(string token, CancellationToken cancellationToken) =>
        VerifyAsync(token, Timeout.InfiniteTimeSpan, cancellationToken);

    /// <summary>Verifies a token (without <c>Bearer</c>). After <paramref name="keyWait"/>, the result is <see cref="TokenResult.LacksKeys"/>.</summary>
    public async ValueTask<TokenResult> VerifyAsync(string token, TimeSpan keyWait, CancellationToken cancellationToken)
    {
        if (!TokenVerifier.TryParse(token, out var parsed, out var malformed))
            return malformed;
        var awaitsResources = Clusters?.IsKnown == false && WorkloadClusterIndex.CouldAccept(parsed); // read first, since the list may arrive meanwhile
        var tried = (KeysVersion, Clusters?.Snapshot);
        var result = await TryVerifyAsync(parsed);
        if (result.IsValid)
            return result;

        TokenKeys[] sources = [.. FindKeysToRefresh(parsed, result)];
        using var timeout = new CancellationTokenSource(keyWait, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            await foreach (var _ in Task.WhenEach(sources.SelectMany(keys => keys.RefreshForUnknownKey(parsed.Issuer))).WithCancellation(either.Token))
            {
                var current = (KeysVersion, Clusters?.Snapshot);
                if (current == tried)
                    continue;
                tried = current;
                result = await TryVerifyAsync(parsed);
                if (result.IsValid)
                    return result;
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return Refuse(mayLackKeys: true);
        }

        return Refuse(awaitsResources || Array.Exists(sources, keys => keys.MayLackKeys(parsed.Issuer)));

        TokenResult Refuse(bool mayLackKeys)
        {
            if (!result.IsKeyMissing)
                return result;
            var discovered = sources.Select(static keys => keys.Discovered).FirstOrDefault(source => source?.Serves(parsed.Issuer) == true);
            return discovered?.ExplainLack() is { } reason
                ? TokenResult.Refused(result.Failure, reason) with { LacksKeys = true, LacksIssuerKeys = true }
                : result with { LacksKeys = mayLackKeys };
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Clusters is not null)
            await Clusters.DisposeAsync();
        foreach (var issuer in _issuers)
            await issuer.Keys.DisposeAsync();
    }

    private void NoteNewKeys()
    {
        Interlocked.Increment(ref _keysVersion);
        KeysChanged?.Invoke();
    }

    private async ValueTask<TokenResult> TryVerifyAsync(JsonWebToken token)
    {
        TokenResult? failure = null;
        foreach (var issuer in _issuers)
        {
            var result = await issuer.Verifier.TryVerifyAsync(token);
            if (result.IsValid)
                return result;
            failure = failure is { } other ? MoreTelling(other, result) : result;
        }

        if (!ConcernsResources(token))
            return failure!.Value;
        var ofResources = await Clusters.Snapshot.Index.VerifyAsync(token);
        return ofResources.IsValid ? ofResources : MoreTelling(failure!.Value, ofResources);
    }

    [MemberNotNullWhen(true, nameof(Clusters))]
    private bool ConcernsResources(JsonWebToken token) => Clusters is { MayHaveResources: true } && WorkloadClusterIndex.CouldAccept(token);

    private IEnumerable<TokenKeys> FindKeysToRefresh(JsonWebToken token, TokenResult refusal)
    {
        // Any resource's URL can publish another issuer's new key. That must not keep the key's owner from fetching it.
        var mayBeAnothers = ConcernsResources(token) && refusal.Failure is TokenFailure.Issuer or TokenFailure.Audience;
        if (!refusal.IsKeyMissing && !mayBeAnothers)
            return [];
        var configured = _issuers.Union(FindPossibleFallbacks(token.Issuer))
            .Where(issuer => issuer.Rules.AcceptsIssuer(token.Issuer))
            .Select(static issuer => issuer.Keys);
        return ConcernsResources(token) ? configured.Concat(Clusters.Snapshot.Index.UrlsOf(token.Issuer)) : configured;
    }

    // After a rotation, a local issuer may have to reload its keys before they verify the server's own token again.
    private IEnumerable<ConfiguredIssuer> FindPossibleFallbacks(string tokenIssuer) => _issuers
        .Select(static issuer => issuer.Keys.Discovered)
        .Where(discovered => discovered is { IsUnread: true } && discovered.Serves(tokenIssuer))
        .SelectMany(static discovered => discovered!.LocalIssuers);

    // Whose key verified it knows more of the token than whose key did not, and he more than who has no such key.
    private static TokenResult MoreTelling(TokenResult one, TokenResult other) => Rank(other) > Rank(one) ? other : one;

    private static int Rank(TokenResult result) => result.Failure switch
    {
        TokenFailure.Algorithm => 0,
        TokenFailure.UnknownKey => 1,
        TokenFailure.Signature => 2,
        _ => 3,
    };
}

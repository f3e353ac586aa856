using Microsoft.Extensions.Logging;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Auth.Issuers;

/// <summary>
/// The issuers that a port accepts: (1) the port's own keys, (2) the named issuers. The verifying key identifies a token's issuer. If no key matches,
/// the keys are reloaded and the token is checked again. Issuers reload independently, so an unreachable one blocks no other.
/// </summary>
internal sealed class IssuerSet : IAsyncDisposable
{
    private readonly (TokenKeys Keys, TokenVerifier Verifier)[] _issuers;
    private readonly List<(string Name, TokenAuthOptions Rules, TokenKeys Keys)> _described = [];

    /// <summary>Reads nothing yet; <paramref name="prefix"/> is the options' prefix, such as <c>upstream.auth</c>.</summary>
    public IssuerSet(
        TokenAuthOptions options, IReadOnlyList<IssuerOptions> named, Func<CancellationToken, Task<string>>? platformKeys, string prefix, TimeProvider time, ILogger logger)
    {
        var issuers = new List<(TokenKeys, TokenVerifier)>();
        if (options.HasKeys || named.Count == 0)
            Add(options, prefix, null, null); // 1
        foreach (var issuer in named) // 2
            Add(issuer.Tokens, $"{prefix}.issuers[{issuer.Name}]", issuer, issuer.HasPlatformKeys ? platformKeys : null);

        _issuers = [.. issuers];
        // Such a rule leaves its namespace to the rule for "*".
        foreach (var issuer in named)
        {
            foreach (var name in issuer.Namespaces.Keys.Where(name => name != "*" && (!EndpointId.IsValid(name) || name.Any(char.IsUpper))))
                AuthLog.NoNamespace(logger, $"{prefix}.issuers[{issuer.Name}]", name);
        }

        void Add(TokenAuthOptions rules, string name, IssuerOptions? issuer, Func<CancellationToken, Task<string>>? otherKeys)
        {
            var keys = new TokenKeys(rules, name, time, logger, otherKeys);
            _described.Add((name, rules, keys));
            issuers.Add((keys, new TokenVerifier(rules, keys, time, issuer, new AudienceCheck(rules.Audience, $"{name}.audience", logger))));
        }
    }

    /// <summary>Each issuer: the prefix of its options, what it asks of a token, and its keys.</summary>
    public IReadOnlyList<(string Name, TokenAuthOptions Rules, TokenKeys Keys)> Issuers => _described;

    /// <summary>Another number whenever an issuer has other keys.</summary>
    public int KeysVersion
    {
        get
        {
            var version = 0;
            foreach (var (keys, _) in _issuers)
                version += keys.Version;
            return version;
        }
    }

    /// <summary>True once some issuer had a key: another's that cannot be reached is no reason to serve nobody.</summary>
    public bool HasKeys => Array.Exists(_issuers, static i => i.Keys.HadKeys);

    /// <summary>Reads the keys. Throws <see cref="FormatException"/> that names the option when one is wrong, or when there is no key at all.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(_issuers.Select(i => i.Keys.StartAsync(cancellationToken)));
        // One issuer whose keys were all taken back must not keep the server from starting for the others.
        if (Array.TrueForAll(_issuers, static i => i.Keys.Lack is not null))
            throw new FormatException(string.Join("; ", _issuers.Select(i => i.Keys.Lack)));
    }

    /// <summary>Verifies a token (without <c>Bearer</c>).</summary>
    public async ValueTask<TokenResult> VerifyAsync(string token, CancellationToken cancellationToken)
    {
        var versions = Array.ConvertAll(_issuers, static i => i.Keys.Version);
        TokenResult? failure = null;
        foreach (var (_, verifier) in _issuers)
        {
            var result = await verifier.TryVerifyAsync(token);
            if (result.IsValid)
                return result;
            failure = failure is { } other ? MoreTelling(other, result) : result;
        }

        if (!failure!.Value.IsKeyMissing)
            return failure.Value;
        await foreach (var again in Task.WhenEach(_issuers.Select((_, i) => TryAgainAsync(i))).WithCancellation(cancellationToken))
        {
            if (await again is not { } result)
                continue;
            if (result.IsValid)
                return result;
            failure = MoreTelling(failure.Value, result);
        }

        return failure.Value with { LacksKeys = failure.Value.IsKeyMissing && Array.Exists(_issuers, static i => i.Keys.MayLackKeys) };

        async Task<TokenResult?> TryAgainAsync(int index)
        {
            var (keys, verifier) = _issuers[index];
            return await keys.TryRefreshAsync(versions[index], cancellationToken) ? await verifier.TryVerifyAsync(token) : null;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var (keys, _) in _issuers)
            await keys.DisposeAsync();
    }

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

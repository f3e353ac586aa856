using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Pico.Core.Customers;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Customers;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Platform;
using Pico.Server.Auth.Revocation;

namespace Pico.Server.Auth;

/// <summary>Asks for tokens on one port: its keys and customers, what was verified lately, and what is open with a token that can be withdrawn.</summary>
internal sealed class TokenGate : IAsyncDisposable
{
    private static ReadOnlySpan<byte> Scheme => "Bearer "u8;

    private readonly IssuerSet _issuers;
    private readonly CustomerStore? _customers; // only at the upstream port
    private readonly TokenCache _cache;
    private readonly TokenWarnings _warnings;
    private readonly ILogger _logger;
    private readonly string _prefix;
    private readonly bool _takesJwts;
    private readonly ConcurrentDictionary<TokenWatch, byte> _watches = new();
    private readonly long[] _refused = new long[Enum.GetValues<TokenFailure>().Length];
    private volatile bool _hadCustomers;

    /// <summary>Builds the gate; <paramref name="prefix"/> is the options' prefix, such as <c>upstream.auth</c>.</summary>
    public TokenGate(
        TokenAuthOptions options, string prefix, TimeProvider time, ILogger logger, IReadOnlyList<IssuerOptions>? issuers = null,
        PlatformAccess? platform = null, UpstreamAuth? agents = null)
    {
        _logger = logger;
        _prefix = prefix;
        _takesJwts = options.HasKeys || issuers is { Count: > 0 };
        IsEnabled = options.IsEnabled || _takesJwts;
        _customers = agents?.Customers;
        Revoked = new RevokedList(options, prefix, _customers, time, logger);
        _customers?.Changed += Review;
        _customers?.Changed += () => _hadCustomers |= _customers.All.Count > 0;
        Revoked.Changed += Review;
        _issuers = new IssuerSet(options, issuers ?? [], platform, prefix, time, logger, agents);
        _issuers.Clusters?.AccessChanged += Review;
        _issuers.KeysChanged += Review;
        _warnings = new TokenWarnings(prefix, time, logger);
        _cache = new TokenCache((issuers ?? []).Select(i => i.Tokens.ClockSkew).Append(options.ClockSkew).Min(), time);
        Recognized = new TokenCache(TimeSpan.Zero, time);
    }

    /// <summary>Verdicts on credentials that requests do not need. They admit nobody, and strangers choose them, so they are kept apart.</summary>
    public TokenCache Recognized { get; }

    /// <summary>True if the port asks for a token. Else everybody may enter, and do everything.</summary>
    public bool IsEnabled { get; }

    /// <summary>True if its revoked list also holds for tokens that another gate verifies.</summary>
    public bool LendsRevokedList { get; init; }

    /// <summary>Is told of tokens whose claims permit nothing; null at the admin port, where that does not matter.</summary>
    public RecentRefusals? Refusals { get; init; }

    /// <summary>False for a gate that verifies a token each time, so that nobody calls <see cref="Find"/>.</summary>
    public bool CachesTokens { get; init; } = true;

    /// <summary>The tokens that it refuses although they are valid.</summary>
    public RevokedList Revoked { get; }

    /// <summary>Whose tokens it accepts.</summary>
    public IssuerSet Issuers => _issuers;

    /// <summary>True if a token that was verified can be withdrawn.</summary>
    public bool CanWithdraw => Revoked.IsEnabled || TakesSecrets || _issuers.Clusters is { IsEnabled: true };

    /// <summary>
    /// False while there are tokens to be verified and there never was a key, since no place that has them was reached yet. True when all were taken back: the node still serves the tunnels that are open.
    /// A customer counts as a key, because its agent can log in while the issuer is down.
    /// </summary>
    public bool HasKeys => !_takesJwts || _issuers.HasKeys || _hadCustomers;

    [MemberNotNullWhen(true, nameof(_customers))]
    private bool TakesSecrets => _customers is { IsEnabled: true };

    private bool HasIdleList => Revoked.HasEntries && !VerifiesCredentials;

    private bool VerifiesCredentials => IsEnabled || TakesSecrets || LendsRevokedList;

    /// <summary>How often somebody was refused for that reason.</summary>
    public long Refused(TokenFailure failure) => Volatile.Read(ref _refused[(int)failure]);

    /// <summary>Counts a refusal, and gives it.</summary>
    public TokenResult Count(TokenResult refused)
    {
        Interlocked.Increment(ref _refused[(int)refused.Failure]);
        return refused;
    }

    /// <summary>Reads the keys and lists. Throws <see cref="FormatException"/> that names the option when one is wrong.</summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        Revoked.Start();
        if (HasIdleList)
        {
            throw new FormatException(
                $"--{_prefix}.revoked-file has entries, but no effect, because this port does not require tokens. "
                + $"Set a key, such as --{_prefix}.public-key-files, or remove the entries");
        }

        Revoked.Changed += WarnOfIdleList;
        _customers?.Start();
        return _issuers.StartAsync(cancellationToken);
    }

    /// <summary>True if this <c>Authorization</c> must be verified. A secret always must: as an anonymous agent, its customer would be public.</summary>
    public bool Judges(string? authorization) => IsEnabled || CustomerSecret.HasPrefix(TokenOf(authorization));

    /// <summary>
    /// The token in the value of an <c>Authorization</c> field (RFC 6750, section 2.1) if it was verified lately and is still good; else null, and
    /// <see cref="VerifyAsync(string, CancellationToken)"/> is to judge. Allocates nothing.
    /// </summary>
    public VerifiedToken? Find(ReadOnlySpan<byte> authorization)
    {
        var token = TokenOf(authorization);
        return !token.IsEmpty && _cache.Find(token, _issuers.KeysVersion) is { } found && !Revoked.Has(found) ? found : null;
    }

    /// <summary>Verifies the value of an <c>Authorization</c> field; null or empty is <see cref="TokenFailure.Missing"/>.</summary>
    public ValueTask<TokenResult> VerifyAsync(string? authorization, CancellationToken cancellationToken) =>
        VerifyAsync(authorization, Timeout.InfiniteTimeSpan, cancellationToken);

    /// <summary>The same, but waits at most <paramref name="keyWait"/> for keys that are being fetched.</summary>
    public async ValueTask<TokenResult> VerifyAsync(string? authorization, TimeSpan keyWait, CancellationToken cancellationToken)
    {
        var token = TokenOf(authorization);
        var result = await (CustomerSecret.HasPrefix(token) ? VerifySecretAsync(token, cancellationToken) : VerifyJwtAsync(token, keyWait, cancellationToken));
        if (result.IsValid && FindWithdrawal(result.Token) is { } withdrawal)
            result = withdrawal;
        return result.IsValid ? result : Count(result);
    }

    /// <summary>Why <paramref name="token"/>, which this gate has verified, no longer admits; null if it still does, its own expiry aside.</summary>
    public TokenResult? FindWithdrawal(VerifiedToken token) => Revoked.Has(token)
        ? TokenResult.Refused(TokenFailure.Revoked, Revoked.Explain(token)) with { Holder = token }
        : _customers?.FindWithdrawal(token) ?? _issuers.Clusters?.FindWithdrawal(token);

    /// <summary>Makes a watch that calls <paramref name="end"/> when the token that it follows is withdrawn. Null at a port without tokens.</summary>
    /// <param name="end">Ends what the token has open.</param>
    /// <param name="reviewed">Called after each check that has found no withdrawal. The token may have lost its key.</param>
    public TokenWatch? Watch(Action<TokenResult> end, Action? reviewed = null)
    {
        if (!CanWithdraw && !IsEnabled && !LendsRevokedList)
            return null;
        var watch = new TokenWatch(this, end, reviewed);
        _watches.TryAdd(watch, 0);
        return watch;
    }

    /// <summary>Aborts the request of <paramref name="context"/> if <paramref name="token"/> is withdrawn while it runs.</summary>
    /// <param name="context">The request.</param>
    /// <param name="token">What it was admitted with.</param>
    /// <param name="end">Called in place of the abort, if it is given.</param>
    /// <param name="reviewed">As for <see cref="Watch"/>.</param>
    public void EndWhenWithdrawn(HttpContext context, VerifiedToken token, Action<TokenResult>? end = null, Action? reviewed = null)
    {
        if (Watch(end ?? (_ => context.Abort()), reviewed) is not { } watch)
            return;
        context.Response.RegisterForDispose(watch);
        watch.Follow(token);
    }

    /// <summary>Has every watch check its token again.</summary>
    public void Review()
    {
        // The new list is visible before the watches are read: see TokenWatch.Follow.
        Interlocked.MemoryBarrier();
        foreach (var (watch, _) in _watches)
        {
            try
            {
                watch.Review();
            }
            catch (Exception exception)
            {
                AuthLog.NotEnded(_logger, exception); // one fault must not keep all others in
            }
        }
    }

    /// <summary>A watch is over.</summary>
    public void Forget(TokenWatch watch) => _watches.TryRemove(watch, out _);

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _cache.Dispose();
        Recognized.Dispose();
        Revoked.Dispose();
        _customers?.Dispose();
        return _issuers.DisposeAsync();
    }

    /// <summary>The token in the value of an <c>Authorization</c> field; empty if it has none.</summary>
    public static string TokenOf(string? authorization) => Encoding.UTF8.GetString(TokenOf(Encoding.UTF8.GetBytes(authorization ?? "")));

    private void WarnOfIdleList()
    {
        if (HasIdleList)
            AuthLog.RevokedWithoutKeys(_logger, _prefix);
    }

    private async ValueTask<TokenResult> VerifySecretAsync(string secret, CancellationToken cancellationToken) => TakesSecrets
        ? await _customers.VerifyAsync(secret, cancellationToken)
        : TokenResult.Refused(TokenFailure.UnknownSecret, "the token is a customer's secret, but no PicoCustomers are configured for this port");

    private async ValueTask<TokenResult> VerifyJwtAsync(string token, TimeSpan keyWait, CancellationToken cancellationToken)
    {
        if (!_takesJwts && TakesSecrets && _issuers.Clusters is not { MayHaveResources: true })
        {
            var failure = token.Length == 0 ? TokenFailure.Missing : TokenFailure.Malformed;
            return TokenResult.Refused(failure, "the token must be a customer's secret, as found in an invitation file");
        }

        var keysVersion = _issuers.KeysVersion;
        var result = await _issuers.VerifyAsync(token, keyWait, cancellationToken);
        if (result.IsValid && CachesTokens)
            _cache.Add(Encoding.UTF8.GetBytes(token), result.Token, keysVersion);
        // Another spelling of exp may be the reason for a refusal.
        if ((result.Token ?? result.Holder) is { Fingerprint.Length: > 0 } signed)
            _warnings.Report(signed);
        if (result.Token is { Warnings: [.., var reason] } barred && barred.Endpoints == EndpointPatterns.None)
            Refusals?.Record($"{_prefix}.require-endpoints", $"The token {barred.Fingerprint} is refused for every endpoint: {reason}.");
        return result;
    }

    private static ReadOnlySpan<byte> TokenOf(ReadOnlySpan<byte> authorization) =>
        authorization.Length > Scheme.Length && Ascii.EqualsIgnoreCase(authorization[..Scheme.Length], Scheme)
            ? authorization[Scheme.Length..].Trim((byte)' ')
            : default;
}

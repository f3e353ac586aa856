using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Core.Customers;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.Inspecting;

/// <summary>
/// Explains a token using the server's own <see cref="TokenVerifier"/>. The given keys verify the signature. The claims are signed again with a
/// temporary key, so that they can be checked even without a valid signature.
/// </summary>
public static class TokenInspector
{
    /// <summary>
    /// Explains <paramref name="token"/> as a port with <paramref name="rules"/> (issuer, audience, clock skew, necessity of endpoints; no more of it is used) and
    /// <paramref name="keys"/> would judge it. Throws <see cref="FormatException"/> when a key is wrong.
    /// </summary>
    public static async Task<TokenReport> InspectAsync(
        string token, TokenAuthOptions rules, IReadOnlyList<InspectionKey> keys, TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(token);
        ArgumentNullException.ThrowIfNull(rules);
        ArgumentNullException.ThrowIfNull(keys);
        ArgumentNullException.ThrowIfNull(time);

        if (CustomerSecret.HasPrefix(token))
            return DescribeSecret(token);

        // Without keys, nothing but the form is judged: a token that is right in that needs a key.
        var form = await VerifyAsync(token, rules, new TokenAuthOptions(), time, cancellationToken);
        var signature = form.Failure == TokenFailure.UnknownKey
            ? await CheckSignatureAsync(token, rules, keys, time, cancellationToken)
            : new SignatureCheck(false, null, null, [], [form.Reason]);
        var unread = new TokenReport { Problems = signature.Problems };
        try
        {
            return DecodedToken.TryDecode(token) is { } decoded && token.Split('.') is [var header, var payload, ..]
                ? await DescribeAsync(decoded, signature, rules, time, cancellationToken) with { Fingerprint = VerifiedToken.FingerprintOf(header, payload) }
                : unread;
        }
        catch (InvalidOperationException)
        {
            return unread; // There is text in it that no string can hold.
        }
    }

    private static TokenReport DescribeSecret(string secret) => CustomerSecret.IsWellFormed(secret) && CustomerSecret.Hash(secret) is var hash
        ? new() { Problems = [], Sha256 = hash, Fingerprint = CustomerSecret.Fingerprint(hash) }
        : new() { Problems = [CustomerSecret.Damaged] };

    private static async Task<TokenReport> DescribeAsync(
        DecodedToken decoded, SignatureCheck signature, TokenAuthOptions rules, TimeProvider time, CancellationToken cancellationToken)
    {
        var claims = decoded.Read(rules.RequireEndpoints == true);
        var (notBefore, expires) = (claims.NotBefore ?? decoded.Time("nbf"), claims.Expires ?? decoded.Time("exp"));
        var whileValid = new FixedTime(notBefore ?? expires?.AddSeconds(-1) ?? time.GetUtcNow());
        var (problems, permits) = await JudgeClaimsAsync(decoded, rules, time, whileValid, cancellationToken);
        return new TokenReport
        {
            Problems = [.. signature.Problems.Concat(problems).Distinct()],
            Warnings = claims.Warnings,
            SignatureChecked = signature.IsDone,
            VerifiedBy = signature.VerifiedBy,
            KeyFingerprint = signature.KeyFingerprint,
            NotVerifiedBy = signature.NotVerifiedBy,
            Algorithm = decoded.Algorithm,
            KeyId = decoded.KeyId,
            Issuer = decoded.Claim("iss"),
            Subject = decoded.Claim("sub"),
            Audience = decoded.Audience,
            TokenId = decoded.Claim("jti"),
            IssuedAt = decoded.Time("iat")?.UtcDateTime,
            NotBefore = notBefore?.UtcDateTime,
            Expires = expires?.UtcDateTime,
            Permits = permits?.Endpoints.ToString(),
            MaxStreams = permits?.MaxStreams,
            RateLimit = permits?.RateLimit,
            CutOff = permits?.CutOffAt is not null,
            OtherClaims = decoded.OtherClaims,
        };
    }

    private static async Task<SignatureCheck> CheckSignatureAsync(
        string token, TokenAuthOptions rules, IReadOnlyList<InspectionKey> keys, TimeProvider time, CancellationToken cancellationToken)
    {
        InspectionKey? verifier = null;
        var failures = new List<string>();
        foreach (var key in keys)
        {
            var result = await VerifyAsync(token, rules, key.Options, time, cancellationToken);
            if (HasGoodSignature(result))
                verifier ??= key;
            else
                failures.Add($"{key.Name}: {result.Reason}");
        }

        return verifier is null
            ? new(keys.Count > 0, null, null, failures, failures)
            : new(true, verifier.Name, await FindSignerAsync(token, verifier, time, cancellationToken), failures, []);
    }

    // Claims are judged after the signature: what complains of them has found it good.
    private static bool HasGoodSignature(TokenResult result) =>
        result.IsValid || result.Failure is not (TokenFailure.UnknownKey or TokenFailure.Signature or TokenFailure.Algorithm);

    // A file can have several keys, and the refusal of an expired token names none of them.
    private static async Task<string?> FindSignerAsync(string token, InspectionKey file, TimeProvider time, CancellationToken cancellationToken)
    {
        if (!TokenVerifier.TryParse(token, out var parsed, out _))
            return null;
        await using var ring = new TokenKeys(file.Options, "key", time, NullLogger.Instance) { IsOfPort = false };
        await ring.StartAsync(cancellationToken);
        var verifier = new TokenVerifier(new(), ring, time);
        foreach (var key in ring.Find(parsed.Alg, parsed.Kid, parsed.Issuer))
        {
            if (HasGoodSignature(await verifier.TryVerifyAsync(parsed, key)))
                return KeyParser.Fingerprint(key);
        }

        return null;
    }

    /// <summary>Returns all errors in the claims, and the permissions that they grant if time, issuer and audience are ignored.</summary>
    private static async Task<(IReadOnlyList<string> Problems, VerifiedToken? Permits)> JudgeClaimsAsync(
        DecodedToken decoded, TokenAuthOptions rules, TimeProvider time, TimeProvider whileValid, CancellationToken cancellationToken)
    {
        // A verdict names the first thing that is wrong: each rule is asked by itself.
        TokenResult[] verdicts =
        [
            await JudgeAsync(new TokenAuthOptions { RequireEndpoints = rules.RequireEndpoints }, whileValid),
            await JudgeAsync(new TokenAuthOptions { ClockSkew = rules.ClockSkew }, time),
            await JudgeAsync(new TokenAuthOptions { Issuer = rules.Issuer }, whileValid),
            await JudgeAsync(new TokenAuthOptions { Audience = rules.Audience }, whileValid),
        ];
        return ([.. verdicts.Where(v => !v.IsValid).Select(v => v.Reason)], verdicts[0].Token);

        Task<TokenResult> JudgeAsync(TokenAuthOptions rule, TimeProvider when)
        {
            var secret = RandomNumberGenerator.GetHexString(64);
            var text = $"{Base64Url.EncodeToString("""{"alg":"HS256"}"""u8)}.{decoded.Payload}";
            var signature = HMACSHA256.HashData(Encoding.UTF8.GetBytes(secret), Encoding.ASCII.GetBytes(text));
            return VerifyAsync($"{text}.{Base64Url.EncodeToString(signature)}", rule, new TokenAuthOptions { Secret = secret }, when, cancellationToken);
        }
    }

    private static async Task<TokenResult> VerifyAsync(
        string token, TokenAuthOptions rules, TokenAuthOptions keys, TimeProvider time, CancellationToken cancellationToken)
    {
        await using var ring = new TokenKeys(keys, "key", time, NullLogger.Instance) { IsOfPort = false };
        await ring.StartAsync(cancellationToken);
        if (ring.Lack is { } lack)
            throw new FormatException(lack);
        return await new TokenVerifier(rules, ring, time).VerifyAsync(token);
    }

    private sealed record SignatureCheck(
        bool IsDone, string? VerifiedBy, string? KeyFingerprint, IReadOnlyList<string> NotVerifiedBy, IReadOnlyList<string> Problems);

    private sealed class FixedTime(DateTimeOffset now) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => now;
    }
}

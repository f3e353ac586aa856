using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Pico.Core;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth;

/// <summary>
/// Verifies tokens: signature by a key that fits the token's algorithm and key ID, times, issuer, audience, and the form of the claim <c>pico</c>.
/// A token with the algorithm <c>none</c> is refused, and a key that a token carries itself is ignored.
/// </summary>
/// <param name="options">What is asked of a token.</param>
/// <param name="keys">The keys that verify its signature.</param>
/// <param name="time">The clock.</param>
/// <param name="issuer">The issuer whose keys they are, if it has a name.</param>
/// <param name="audience">Who is shown the audiences of tokens that are accepted.</param>
internal sealed class TokenVerifier(TokenAuthOptions options, TokenKeys keys, TimeProvider time, IssuerOptions? issuer = null, AudienceCheck? audience = null)
{
    /// <summary>A longer token is refused unread.</summary>
    public const int MaxTokenLength = 16 * 1024;

    // System.Text.Json throws InvalidOperationException for text that no string can hold: bytes that are no UTF-8, half a surrogate pair.
    private const string InvalidUnicode = "the token's claims contain invalid Unicode";

    private static readonly JsonWebTokenHandler Handler = new() { MaximumTokenSizeInBytes = MaxTokenLength, MapInboundClaims = false };

    private readonly string[] _algorithms = [.. (options.Algorithms.Count == 0 ? TokenAlgorithm.All : options.Algorithms.Select(a => TokenAlgorithm.FromOption(a)!))];

    /// <summary>The port's <c>clock-skew</c>, which applies if it is above the issuer's own.</summary>
    public TimeSpan MinClockSkew { get; init; }

    /// <summary>True for a port's own keys. Without an audience of its own, the port then refuses tokens that say they are for another application.</summary>
    public bool RefusesOtherAudiences { get; init; }

    /// <summary>False for the admin port, where a token needs no endpoints.</summary>
    public bool ReadsEndpoints { get; init; } = true;

    private bool IgnoresNotBefore { get; init; }

    private TimeSpan ClockSkew => MinClockSkew > options.ClockSkew ? MinClockSkew : options.ClockSkew;

    /// <summary>Returns a verifier that also accepts a token before its <c>nbf</c>. It recognizes tokens, and must admit nobody.</summary>
    public TokenVerifier IgnoreNotBefore() => new(options, keys, time, issuer, audience)
    {
        MinClockSkew = MinClockSkew,
        RefusesOtherAudiences = RefusesOtherAudiences,
        ReadsEndpoints = ReadsEndpoints,
        IgnoresNotBefore = true,
    };

    /// <summary>
    /// Verifies <paramref name="token"/> (without <c>Bearer</c>); null or empty is <see cref="TokenFailure.Missing"/>. It reloads no keys.
    /// </summary>
    public async ValueTask<TokenResult> VerifyAsync(string? token) =>
        TryParse(token, out var parsed, out var malformed) ? await TryVerifyAsync(parsed) : malformed;

    /// <summary>Checks a token's form, which is the same for all issuers. Returns false with the <paramref name="refusal"/> if it is wrong.</summary>
    public static bool TryParse(string? token, [NotNullWhen(true)] out JsonWebToken? parsed, out TokenResult refusal)
    {
        parsed = null;
        refusal = default;
        if (string.IsNullOrEmpty(token))
            refusal = TokenResult.Refused(TokenFailure.Missing, "a token is required: send 'Authorization: Bearer <JWT>'");
        else if (FindMalformed(token, out var wellFormed) is { } reason)
            refusal = TokenResult.Refused(TokenFailure.Malformed, reason);
        else
            parsed = wellFormed;
        return parsed is not null;
    }

    /// <summary>The refusal for a token that no key fits.</summary>
    public static TokenResult UnknownKey(JsonWebToken token)
    {
        var need = token.Alg switch
        {
            "HS384" => "; HS384 requires a secret of at least 48 bytes",
            "HS512" => "; HS512 requires a secret of at least 64 bytes",
            _ => "",
        };
        return TokenResult.Refused(TokenFailure.UnknownKey, $"no key on this server matches the token (alg {token.Alg}, kid '{Cut(token.Kid ?? "")}'){need}");
    }

    /// <summary>Verifies a parsed token with the keys that are at hand, or only with <paramref name="key"/>, which must be one of them.</summary>
    public async ValueTask<TokenResult> TryVerifyAsync(JsonWebToken token, SecurityKey? key = null)
    {
        // Compared with case, as RFC 7515 says: 'Rs256' is another algorithm, and so is 'RSA256'.
        if (!_algorithms.Contains(token.Alg))
        {
            return TokenResult.Refused(
                TokenFailure.Algorithm, $"the token's algorithm '{Cut(token.Alg ?? "")}' is not accepted; expected one of {string.Join(", ", _algorithms)}");
        }

        var candidates = key is null ? keys.Find(token.Alg, token.Kid, token.Issuer) : [key];
        if (candidates.Count == 0 || !TokenAlgorithm.Fits(candidates[0], token.Alg))
            return UnknownKey(token);
        try
        {
            var result = await VerifyAsync(token, candidates);
            return result.Holder is { } holder ? result with { Holder = holder with { Issuer = issuer?.Name ?? "" } } : result;
        }
        catch (InvalidOperationException)
        {
            return TokenResult.Refused(TokenFailure.Malformed, InvalidUnicode);
        }
    }

    private static string? FindMalformed(string token, out JsonWebToken? parsed)
    {
        parsed = null;
        if (token.Length > MaxTokenLength)
            return $"the token has {token.Length} characters; the limit is {MaxTokenLength}";
        try
        {
            if (Mistyped(token) is { } mistyped)
                return mistyped;
            parsed = Handler.ReadJsonWebToken(token);
            if (parsed.IsEncrypted)
                return "the token is encrypted (JWE); it must be a signed JWT";
            _ = (parsed.Alg, parsed.Kid, parsed.Issuer); // these are decoded at their first use, which can throw

            // RFC 7515, section 4.1.11: who does not understand what the header calls critical must not take the token.
            return parsed.TryGetHeaderValue<object>("crit", out _) ? "the token's header contains 'crit': extensions are not supported" : null;
        }
        catch (Exception e) when (e is ArgumentException or SecurityTokenException or JsonException or FormatException)
        {
            return "the token is not a signed JWT (three base64url parts separated by dots)";
        }
        catch (InvalidOperationException)
        {
            return InvalidUnicode;
        }
    }

    private async ValueTask<TokenResult> VerifyAsync(JsonWebToken token, IReadOnlyList<SecurityKey> candidates)
    {
        var result = await Handler.ValidateTokenAsync(token, Parameters(candidates));
        if (!result.IsValid)
            return await RefuseAsync(token, candidates, result.Exception);
        audience?.Look(token.Audiences);
        var key = issuer is { IsResource: true } ? null : keys.Track(token.SigningKey);
        var read = Read(token, key);
        if (!read.IsValid)
            return read;
        // Within the clock skew, such a token would open streams only to have them cut.
        if (read.Token.CutOffAt is { } end && time.GetUtcNow() >= end)
            return Refusal(new SecurityTokenExpiredException { Expires = end.UtcDateTime }) with { Holder = read.Token };
        // The status shows a subject shortened, and a ServiceAccount's in another form.
        string[] names = [.. new[] { token.Subject, token.Id, read.Token.Subject }.Concat(read.Token.Names).Where(name => !string.IsNullOrEmpty(name))];
        var (issuedBy, subject, pod) = (token.Issuer ?? "", token.Subject ?? "", read.Token.Account.Length > 0 ? read.Token.Identity : "");
        var principal = $"{issuedBy.Length} {subject.Length} {issuedBy}{subject}{pod}";
        return TokenResult.Valid(read.Token with
        {
            Expires = read.Token.Expires > VerifiedToken.LatestExpiry ? VerifiedToken.LatestExpiry : read.Token.Expires,
            IssuedAt = DateOf(token.IssuedAt) ?? DateOf(token.ValidFrom),
            ClockSkew = ClockSkew,
            Fingerprint = Fingerprint(token),
            KeyFingerprint = KeyParser.Fingerprint(token.SigningKey),
            Names = names,
            Principal = principal,
            Key = key,
            Issuer = issuer?.Name ?? "",
        });
    }

    // The library also complains of claims when no key has fitted. So only a check of the signature alone shows that the claims can be believed.
    private async ValueTask<TokenResult> RefuseAsync(JsonWebToken token, IReadOnlyList<SecurityKey> candidates, Exception? exception)
    {
        var refusal = Refusal(exception);
        if (refusal.Failure is not (TokenFailure.Expired or TokenFailure.NotYetValid or TokenFailure.Issuer or TokenFailure.Audience))
            return refusal;
        var signatureOnly = Parameters(candidates);
#pragma warning disable CA5404 // The token is refused in any case.
        signatureOnly.LifetimeValidator = null;
        signatureOnly.ValidateLifetime = signatureOnly.ValidateIssuer = signatureOnly.ValidateAudience = false;
#pragma warning restore CA5404
        var signed = await Handler.ValidateTokenAsync(token, signatureOnly);
        if (!signed.IsValid)
            return Refusal(signed.Exception);
        var read = Read(token, key: null);
        return refusal with { Holder = read.Token ?? read.Holder };
    }

    private TokenValidationParameters Parameters(IReadOnlyList<SecurityKey> candidates) => new()
    {
        IssuerSigningKeys = candidates,
        // By itself the library tries only the first key of an ID.
        IssuerSigningKeyResolver = (_, _, _, _) => candidates,
        TryAllIssuerSigningKeys = true,
        RequireSignedTokens = true,
        ValidAlgorithms = _algorithms,
        RequireExpirationTime = false,
        LifetimeValidator = (notBefore, expires, _, _) => FindUntimely(notBefore, expires) is { } untimely ? throw untimely : true,
        ValidateIssuer = options.Issuer.Length > 0,
        ValidIssuer = options.Issuer,
        ValidateAudience = options.Audience.Length > 0,
        ValidAudience = options.Audience,
    };

    private SecurityTokenException? FindUntimely(DateTime? notBefore, DateTime? expires)
    {
        var now = time.GetUtcNow().UtcDateTime;
        if (expires is { } end && now - ClockSkew >= end)
            return new SecurityTokenExpiredException { Expires = end };
        if (IgnoresNotBefore)
            return null;
        return notBefore is { } begin && begin - now > ClockSkew ? new SecurityTokenNotYetValidException { NotBefore = begin } : null;
    }

    private TokenResult Refusal(Exception? exception) => exception switch
    {
        SecurityTokenExpiredException e => TokenResult.Refused(TokenFailure.Expired, $"the token expired at {e.Expires:u}"),
        SecurityTokenNotYetValidException e => TokenResult.Refused(TokenFailure.NotYetValid, $"the token is not valid before {e.NotBefore:u}"),
        SecurityTokenInvalidIssuerException => TokenResult.Refused(TokenFailure.Issuer, $"the token's issuer (iss) is not '{options.Issuer}'"),
        SecurityTokenInvalidAudienceException => TokenResult.Refused(TokenFailure.Audience, $"the token's audience (aud) does not contain '{options.Audience}'"),
        SecurityTokenInvalidAlgorithmException => TokenResult.Refused(TokenFailure.Algorithm, "the token's algorithm does not match the key"),
        SecurityTokenMalformedException => TokenResult.Refused(TokenFailure.Malformed, "the token is not a signed JWT"),
        _ => TokenResult.Refused(TokenFailure.Signature, "the token's signature is invalid"),
    };

    private TokenResult Read(JsonWebToken token, TrustedKey? key)
    {
        // Read from the payload itself: the handler's typed look-ups pass over a claim of another type, and that must not mean "no limits".
        if (UnverifiedJwt.ReadPart(token.EncodedPayload) is not { } payload)
            return TokenResult.Refused(TokenFailure.Malformed, "the token's claims cannot be read");
        if (issuer is { IsOfServiceAccounts: true })
            return ServiceAccountToken.Read(token, payload, issuer);
        var claims = ClaimReader.Read(payload, options.RequireEndpoints == true);
        if (claims.Refusal is { } wrong)
            return TokenResult.Refused(TokenFailure.Malformed, wrong);
        var hasPicoClaim = payload.TryGetProperty(TokenClaims.Pico, out _) || (claims.ListsEndpoints && claims.Endpoints != EndpointPatterns.None);
        if (NeedsEndpoints(key) && !claims.ListsEndpoints)
            claims = ClaimReader.PermitNothing(claims, "the provider's token has no pico.endpoints claim, and require-endpoints is not false");

        var verified = new VerifiedToken
        {
            Subject = Cut(token.Subject ?? ""),
            Identity = Identity(token),
            Names = [.. claims.OtherNames],
            OtherSubjects = claims.OtherSubjects,
            Expires = claims.Expires,
            CutOffAt = claims.CutsOff ? claims.Expires : null,
            Endpoints = claims.Endpoints,
            MaxStreams = claims.MaxStreams,
            RateLimit = claims.RateLimit,
            Warnings = claims.Warnings,
        };
        if (IsForOtherAudience(token) && !hasPicoClaim)
        {
            const string Reason = "the token's audience (aud) is not 'pico', and it has no 'pico' claim; to accept it, set the port's auth.audience";
            return TokenResult.Refused(TokenFailure.Audience, Reason) with { Holder = verified with { Fingerprint = Fingerprint(token) } };
        }

        // The handler has judged only the times in their exact spelling.
        return FindUntimely(claims.NotBefore?.UtcDateTime, claims.Expires?.UtcDateTime) is { } untimely
            ? Refusal(untimely) with { Holder = verified with { Fingerprint = Fingerprint(token) } }
            : TokenResult.Valid(verified);
    }

    private bool NeedsEndpoints(TrustedKey? key) => ReadsEndpoints && options.RequireEndpoints is null && key is { IsOfProvider: true };

    private bool IsForOtherAudience(JsonWebToken token)
    {
        if (!RefusesOtherAudiences || options.Audience.Length > 0)
            return false;
        var isForPico = token.Audiences.Any(static audience => audience.TrimEnd('/') == IssuerOptions.DefaultAudience);
        return !isForPico && token.Audiences.Any(static audience => audience.Length > 0);
    }

    /// <summary>
    /// Names the registered claim (RFC 7519, section 4.1) with a wrong type, which the handler does not. Null if there is none or the token is not a
    /// JWT.
    /// </summary>
    private static string? Mistyped(string token)
    {
        if (UnverifiedJwt.ReadPayload(token) is not { } payload)
            return null;
        if (payload.ValueKind != JsonValueKind.Object)
            return "the token's claims are not a JSON object";
        foreach (var claim in payload.EnumerateObject())
        {
            var isRight = claim.Name switch
            {
                "exp" or "nbf" or "iat" => claim.Value.ValueKind == JsonValueKind.Number && claim.Value.TryGetDouble(out var seconds)
                    && seconds is >= 0 and <= ClaimReader.MaxTime,
                "iss" or "sub" or "jti" => claim.Value.ValueKind == JsonValueKind.String,
                "aud" => claim.Value.ValueKind == JsonValueKind.String
                    || (claim.Value.ValueKind == JsonValueKind.Array && claim.Value.EnumerateArray().All(a => a.ValueKind == JsonValueKind.String)),
                _ => true,
            };
            if (!isRight)
                return $"the claim '{claim.Name}' is not {(claim.Name is "exp" or "nbf" or "iat" ? "a time in seconds since 1970" : claim.Name == "aud" ? "a string or an array of strings" : "a string")}";
        }

        return null;
    }

    private static string Identity(JsonWebToken token)
    {
        if (!string.IsNullOrEmpty(token.Id))
            return $"jti:{Cut(token.Issuer ?? "")} {Cut(token.Id)}";
        return string.IsNullOrEmpty(token.Subject) ? Fingerprint(token) : $"sub:{Cut(token.Issuer ?? "")} {Cut(token.Subject)}";
    }

    private static string Fingerprint(JsonWebToken token) => VerifiedToken.FingerprintOf(token.EncodedHeader, token.EncodedPayload);

    internal static DateTimeOffset? Expires(JsonWebToken token) => DateOf(token.ValidTo);

    // JsonWebToken gives the earliest time when there is no claim.
    private static DateTimeOffset? DateOf(DateTime claim) => claim == DateTime.MinValue ? null : new DateTimeOffset(claim, TimeSpan.Zero);

    /// <summary>What strangers wrote is shown in part only.</summary>
    internal static string Cut(string text) => PrintableText.Shorten(text, 80);
}

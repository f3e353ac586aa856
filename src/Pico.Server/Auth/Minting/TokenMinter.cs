using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.Minting;

/// <summary>Makes tokens. Each is verified as a server would before it is given out.</summary>
public static class TokenMinter
{
    // An escaped character, such as the + of a mail address, would take six bytes.
    private static readonly JsonSerializerOptions Unescaped = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Creates a token. Throws <see cref="FormatException"/> if a server would refuse it.</summary>
    public static async Task<MintedToken> MintAsync(SigningKey key, TokenRequest request, TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(time);
        var algorithm = request.Algorithm.Length > 0 ? request.Algorithm : key.DefaultAlgorithm;
        if (!key.Fits(algorithm))
            throw new FormatException($"the key cannot be used with {algorithm}; it supports {string.Join(", ", TokenAlgorithm.All.Where(key.Fits))}");

        var payload = Payload(request, time.GetUtcNow());
        var token = request.IsShort
            ? SignShort(key.Signing, algorithm, request.KeyId, payload)
            : Sign(key.Signing, algorithm, request.KeyId, payload.ToJsonString());
        var verified = await VerifyAsync(key, request, token, time, cancellationToken);
        return new MintedToken(token, algorithm, verified.Expires?.UtcDateTime, verified.Endpoints.ToString());
    }

    /// <summary>Signs <paramref name="payload"/> (JSON) as it stands.</summary>
    internal static string Sign(SecurityKey key, string algorithm, string keyId, string payload)
    {
        key.KeyId = keyId.Length > 0 ? keyId : null;
        return new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(payload, Credentials(key, algorithm));
    }

    // The library's handler always writes typ.
    private static string SignShort(SecurityKey key, string algorithm, string keyId, JsonObject payload)
    {
        var header = new JsonObject { ["alg"] = algorithm };
        if (keyId.Length > 0)
            header["kid"] = keyId;
        var signed = $"{Base64UrlEncoder.Encode(header.ToJsonString(Unescaped))}.{Base64UrlEncoder.Encode(payload.ToJsonString(Unescaped))}";
        return $"{signed}.{JwtTokenUtilities.CreateEncodedSignature(signed, Credentials(key, algorithm), cacheProvider: false)}";
    }

    private static SigningCredentials Credentials(SecurityKey key, string algorithm) =>
        new(key, algorithm) { CryptoProviderFactory = new CryptoProviderFactory { CacheSignatureProviders = false } };

    private static JsonObject Payload(TokenRequest request, DateTimeOffset now)
    {
        var payload = new JsonObject();
        foreach (var (name, value) in new[] { ("iss", request.Issuer), ("sub", request.Subject), ("aud", request.Audience) })
        {
            if (value.Length > 0)
                payload[name] = value;
        }

        if (!request.IsShort)
            payload["iat"] = now.ToUnixTimeSeconds();
        if (request.Lifetime is { } lifetime)
            payload["exp"] = (now + lifetime).ToUnixTimeSeconds();
        var pico = new JsonObject();
        if (request.Endpoints.Count > 0)
            pico[TokenClaims.Endpoints] = new JsonArray([.. request.Endpoints.Select(e => (JsonNode)e)]);
        if (request.MaxStreams is { } maxStreams)
            pico[TokenClaims.MaxStreams] = maxStreams;
        if (request.RateLimit is { } rateLimit)
            pico[TokenClaims.RateLimit] = rateLimit;
        if (request.CutOff)
            pico[TokenClaims.CutOff] = true;
        if (pico.Count > 0)
            payload[TokenClaims.Pico] = pico;
        return payload;
    }

    private static async Task<VerifiedToken> VerifyAsync(
        SigningKey key, TokenRequest request, string token, TimeProvider time, CancellationToken cancellationToken)
    {
        var options = new TokenAuthOptions { Issuer = request.Issuer, Audience = request.Audience };
        await using var keys = new TokenKeys("mint", [new TextKeySource("--key", _ => [key.Verifying])], time, NullLogger.Instance);
        await keys.StartAsync(cancellationToken);
        var result = await new TokenVerifier(options, keys, time).VerifyAsync(token);
        return result.IsValid ? result.Token : throw new FormatException($"a server would refuse the token: {result.Reason}");
    }
}

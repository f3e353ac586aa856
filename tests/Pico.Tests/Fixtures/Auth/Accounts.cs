using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Pico.Tests.Fixtures.Auth;

/// <summary>A cluster's issuer of ServiceAccount tokens: a key, its JSON Web Key Set, and tokens as the API server makes them.</summary>
internal sealed class Accounts(string keyId, string issuer = "https://kubernetes.default.svc.cluster.local")
{
    // API servers sign with RSA or such a key; RSA keys take long to make, and are in TokenVerifierTests.
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    /// <summary>The key as it stands in a set.</summary>
    public string Key
    {
        get
        {
            var point = _key.ExportParameters(false).Q;
            return $$"""{"kty":"EC","crv":"P-256","use":"sig","alg":"ES256","kid":"{{keyId}}","x":"{{Base64Url.EncodeToString(point.X)}}","y":"{{Base64Url.EncodeToString(point.Y)}}"}""";
        }
    }

    public string Jwks => Set(Key);

    public static string Set(params IEnumerable<string> keys) => $$"""{"keys":[{{string.Join(',', keys)}}]}""";

    /// <summary>A token of the account <paramref name="name"/>; <paramref name="namespace"/> null: one without the claim of Kubernetes.</summary>
    public string Token(DateTimeOffset now, string? @namespace, string audience = "pico", string name = "app")
    {
        var claims = new Dictionary<string, object> { ["sub"] = $"system:serviceaccount:{@namespace}:{name}" };
        if (@namespace is not null)
        {
            claims["kubernetes.io"] = JsonSerializer.SerializeToElement(new Dictionary<string, object>
            {
                ["namespace"] = @namespace,
                ["serviceaccount"] = new { name, uid = "uid-sa" },
                ["pod"] = new { name = "app-1", uid = "uid-pod" },
            });
        }

        return new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(new SecurityTokenDescriptor
        {
            Issuer = issuer,
            Audience = audience,
            IssuedAt = now.UtcDateTime,
            NotBefore = now.UtcDateTime,
            Expires = now.AddHours(1).UtcDateTime,
            Claims = claims,
            SigningCredentials = new SigningCredentials(new ECDsaSecurityKey(_key) { KeyId = keyId }, "ES256") { CryptoProviderFactory = new CryptoProviderFactory { CacheSignatureProviders = false } },
        });
    }
}

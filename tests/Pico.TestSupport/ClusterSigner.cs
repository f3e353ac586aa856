using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Pico.TestSupport;

/// <summary>A Kubernetes cluster's signing key, with the key set and the ServiceAccount tokens that its API server would give out.</summary>
/// <param name="key">An RSA key, or an EC key on P-256. It stays the caller's.</param>
public sealed class ClusterSigner(AsymmetricAlgorithm key)
{
    /// <summary>The <c>iss</c> of most clusters.</summary>
    public const string DefaultIssuer = "https://kubernetes.default.svc.cluster.local";

    /// <summary>Makes an EC key, which is much faster than an RSA key.</summary>
    public ClusterSigner()
        : this(ECDsa.Create(ECCurve.NamedCurves.nistP256))
    {
    }

    /// <summary>The <c>kid</c>; null to leave it out.</summary>
    public string? KeyId { get; init; } = Base64Url.EncodeToString(SHA256.HashData(key.ExportSubjectPublicKeyInfo()));

    /// <summary>The <c>iss</c> of its tokens.</summary>
    public string Issuer { get; init; } = DefaultIssuer;

    /// <summary>The key set with only this key.</summary>
    public string Jwks => SetOf(CreateJwk());

    private string Algorithm => key is RSA ? "RS256" : "ES256";

    /// <summary>A key set on one line.</summary>
    public static string SetOf(params JsonNode[] keys) => new JsonObject { ["keys"] = new JsonArray(keys) }.ToJsonString();

    /// <summary>The key as an entry of a set.</summary>
    public JsonObject CreateJwk(bool isPrivate = false)
    {
        var jwk = CreateHeader();
        jwk["use"] = "sig";
        jwk["kty"] = key is RSA ? "RSA" : "EC";
        if (key is ECDsa)
            jwk["crv"] = "P-256";
        var rsa = (key as RSA)?.ExportParameters(isPrivate);
        var curve = (key as ECDsa)?.ExportParameters(isPrivate);
        foreach (var (name, value) in new[] { ("n", rsa?.Modulus), ("e", rsa?.Exponent), ("x", curve?.Q.X), ("y", curve?.Q.Y), ("d", rsa?.D ?? curve?.D) })
        {
            if (value is not null)
                jwk[name] = Base64Url.EncodeToString(value);
        }

        return jwk;
    }

    /// <summary>A token of the ServiceAccount <c>shop/web</c> for an hour, after <paramref name="change"/> has edited its claims. No two are equal.</summary>
    public string Sign(DateTimeOffset now, Action<JsonObject>? change = null)
    {
        var claims = new JsonObject
        {
            ["aud"] = new JsonArray("pico"),
            ["iss"] = Issuer,
            ["sub"] = "system:serviceaccount:shop:web",
            ["jti"] = $"{Guid.NewGuid()}",
            ["iat"] = now.ToUnixTimeSeconds(),
            ["nbf"] = now.ToUnixTimeSeconds(),
            ["exp"] = now.AddHours(1).ToUnixTimeSeconds(),
            ["kubernetes.io"] = JsonNode.Parse("""{"namespace": "shop", "serviceaccount": {"name": "web"}, "pod": {"name": "web-1", "uid": "1"}}"""),
        };
        change?.Invoke(claims);
        var signed = $"{Encode(CreateHeader())}.{Encode(claims)}";
        var signature = key is RSA rsa
            ? rsa.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : ((ECDsa)key).SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256);
        return $"{signed}.{Base64Url.EncodeToString(signature)}";
    }

    private static string Encode(JsonObject json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json.ToJsonString()));

    private JsonObject CreateHeader() => KeyId is null ? new() { ["alg"] = Algorithm } : new() { ["alg"] = Algorithm, ["kid"] = KeyId };
}

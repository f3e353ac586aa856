using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Pico.ClusterTests.Workload;

/// <summary>The ServiceAccount signing key of an imaginary workload cluster, for tests that need no second cluster.</summary>
internal sealed class ClusterKey
{
    private readonly RsaSecurityKey _key;

    public ClusterKey()
    {
        using var rsa = RSA.Create(2048);
        _key = new(rsa.ExportParameters(includePrivateParameters: true)) { KeyId = Guid.NewGuid().ToString() };
        var jwk = JsonWebKeyConverter.ConvertFromRSASecurityKey(_key);
        Jwks = JsonSerializer.Serialize(new { keys = new[] { new { use = "sig", kty = "RSA", kid = _key.KeyId, alg = "RS256", n = jwk.N, e = jwk.E } } });
    }

    /// <summary>The public key, as an API server publishes it.</summary>
    public string Jwks { get; }

    /// <summary>A PicoWorkloadCluster with these fields of the spec.</summary>
    public static string Resource(string name, string spec) =>
        $"apiVersion: pico.dev/v1alpha1\nkind: PicoWorkloadCluster\nmetadata: {{name: {name}}}\nspec: {{ {spec} }}";

    /// <summary>A PicoWorkloadCluster with this key, whose namespace <c>shop</c> may register <c>NAME-*</c>.</summary>
    public string Resource(string name) => Resource(name, $"jwks: '{Jwks}', namespaces: {{shop: ['{name}-*']}}");

    /// <summary>A token of the ServiceAccount <c>shop/web</c>, valid for an hour.</summary>
    public string MintToken(string issuer = "https://kubernetes.default.svc") => new JsonWebTokenHandler().CreateToken(
        $$"""
        {"iss": "{{issuer}}", "aud": ["pico"], "sub": "system:serviceaccount:shop:web",
         "kubernetes.io": {"namespace": "shop", "serviceaccount": {"name": "web"} } }
        """,
        new SigningCredentials(_key, SecurityAlgorithms.RsaSha256));
}

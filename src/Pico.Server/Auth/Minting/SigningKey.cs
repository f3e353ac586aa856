using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.IdentityModel.Tokens;
using Pico.Core.Files;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.Minting;

/// <summary>
/// The private half that signs tokens: an RSA or EC key, or a shared secret. Its public half is read by the same parser as a server's keys, so
/// a key that a server would refuse is refused here.
/// </summary>
public sealed class SigningKey : IDisposable
{
    private const int RsaBits = 3072;

    private readonly AsymmetricAlgorithm? _pair;
    private readonly SymmetricSecurityKey? _secret;

    private SigningKey(AsymmetricAlgorithm? pair, SymmetricSecurityKey? secret)
    {
        _pair = pair;
        _secret = secret;
        PublicPem = pair?.ExportSubjectPublicKeyInfoPem();
        Verifying = secret ?? KeyParser.Pem(PublicPem!)[0];
        DefaultAlgorithm = TokenAlgorithm.All.First(a => TokenAlgorithm.Fits(Verifying, a));
    }

    /// <summary>True for a shared secret: who can verify its tokens can also make them.</summary>
    public bool IsSecret => _secret is not null;

    /// <summary>The algorithm that the key is for when none is named: RS256, HS256, or the one of an EC key's curve.</summary>
    public string DefaultAlgorithm { get; }

    /// <summary>The public half for <c>…auth.public-key-files</c>; null for a shared secret.</summary>
    public string? PublicPem { get; }

    /// <summary>What is to be kept: PKCS #8 as PEM, or a generated secret's text, ended by a line feed.</summary>
    public string PrivateText => _secret is null ? _pair!.ExportPkcs8PrivateKeyPem() + "\n" : Encoding.UTF8.GetString(_secret.Key) + "\n";

    /// <summary>The key for the signature's verification.</summary>
    internal SecurityKey Verifying { get; }

    /// <summary>The key for signing.</summary>
    internal SecurityKey Signing => _pair switch
    {
        RSA rsa => new RsaSecurityKey(rsa),
        ECDsa ecdsa => new ECDsaSecurityKey(ecdsa),
        _ => Verifying,
    };

    /// <summary>Makes a key for <paramref name="algorithm"/> (one of <see cref="TokenAlgorithm.All"/>): RSA with 3072 bits, EC on the algorithm's curve, or as many random bytes as the hash has.</summary>
    public static SigningKey Generate(string algorithm) => algorithm switch
    {
        "HS256" => RandomSecret(32),
        "HS384" => RandomSecret(48),
        "HS512" => RandomSecret(64),
        "RS256" or "RS384" or "RS512" => new(RSA.Create(RsaBits), null),
        "ES256" => new(ECDsa.Create(ECCurve.NamedCurves.nistP256), null),
        "ES384" => new(ECDsa.Create(ECCurve.NamedCurves.nistP384), null),
        "ES512" => new(ECDsa.Create(ECCurve.NamedCurves.nistP521), null),
        _ => throw new ArgumentOutOfRangeException(nameof(algorithm), algorithm, "unsupported algorithm"),
    };

    /// <summary>
    /// Parses a private key (PEM), or a shared secret if the content is not a key. Throws a <see cref="FormatException"/> whose message contains no
    /// secret.
    /// </summary>
    public static SigningKey Parse(byte[] file)
    {
        if (CredentialKind.Of(file) is null)
        {
            return InputFile.Decode(file).Trim() is ['{', .., '}']
                ? throw new FormatException("this is a JSON document; expected a private key (PEM) or a shared secret")
                : new(null, SharedSecret.Require(file, []));
        }

        // Never treat a key as a shared secret: with a public key, anyone could sign tokens.
        var keys = PemBlock.PrivateKeys(file);
        if (keys.Count > 1)
            throw new FormatException($"a second private key begins at line {keys[1].Line}; the file must have exactly one private key");
        var pem = keys[0].ToPem();
        return Import(RSA.Create(), pem) ?? Import(ECDsa.Create(), pem)
            ?? throw new FormatException(
                $"the private key at line {keys[0].Line} is neither RSA nor EC (Ed25519 is not supported), or is corrupt; "
                + "create a new key with 'pico token key'");
    }

    /// <summary>True if the key can sign <paramref name="algorithm"/>.</summary>
    public bool Fits(string algorithm) => TokenAlgorithm.Fits(Verifying, algorithm);

    /// <summary>
    /// The public half as a JSON Web Key Set for <c>…auth.jwks-file</c> or a web server; null for a shared secret. Without <paramref name="keyId"/> the key's ID is its thumbprint (RFC 7638).
    /// </summary>
    public string? Jwks(string keyId = "")
    {
        if (IsSecret)
            return null;
        var key = JsonWebKeyConverter.ConvertFromSecurityKey(Verifying);
        var shown = new JsonObject
        {
            ["kty"] = key.Kty,
            ["use"] = "sig",
            ["kid"] = string.IsNullOrEmpty(keyId) ? Base64UrlEncoder.Encode(key.ComputeJwkThumbprint()) : keyId,
        };
        foreach (var (name, value) in new[] { ("crv", key.Crv), ("x", key.X), ("y", key.Y), ("n", key.N), ("e", key.E) })
        {
            if (!string.IsNullOrEmpty(value))
                shown[name] = value;
        }

        return new JsonObject { ["keys"] = new JsonArray(shown) }.ToJsonString() + "\n";
    }

    /// <inheritdoc/>
    public void Dispose() => _pair?.Dispose();

    private static SigningKey RandomSecret(int bytes) =>
        new(null, new SymmetricSecurityKey(Encoding.ASCII.GetBytes(Base64UrlEncoder.Encode(RandomNumberGenerator.GetBytes(bytes)))));

    private static SigningKey? Import(AsymmetricAlgorithm pair, string pem)
    {
        try
        {
            pair.ImportFromPem(pem);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            // A key of another kind.
            pair.Dispose();
            return null;
        }

        return new(pair, null);
    }
}

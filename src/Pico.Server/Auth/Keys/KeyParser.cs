using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Microsoft.IdentityModel.Tokens;
using Pico.Core.Customers;
using Pico.Core.Files;

namespace Pico.Server.Auth.Keys;

/// <summary>
/// Parses verification keys, without I/O. The result can be empty. Invalid input throws a <see cref="FormatException"/> whose message contains no
/// secret.
/// </summary>
internal static class KeyParser
{
    private const int MinRsaBits = 2048;
    private const int MaxPublicKeys = 100;
    private const string NoPem = "found no PEM block such as -----BEGIN PUBLIC KEY-----";

    // After a reload, the key of each open tunnel is compared with all others.
    private static readonly ConditionalWeakTable<SecurityKey, string> Thumbprints = [];

    /// <summary>Every public key and certificate in a PEM text, of which there is at least one, and all can be used.</summary>
    public static IReadOnlyList<SecurityKey> Pem(string text)
    {
        // What an operator wrote as an option is to be right in all parts.
        var skipped = new List<string>();
        var keys = Pem(Encoding.UTF8.GetBytes(text), skipped);
        return keys.Count > 0 && skipped.Count == 0 ? keys : throw new FormatException(skipped.FirstOrDefault(NoPem));
    }

    /// <summary>
    /// Every public key and certificate in a PEM text; none when it is empty, or has comments alone. Those that cannot be used here are left out: <paramref name="skipped"/> is told of each, and the others hold.
    /// </summary>
    public static IReadOnlyList<SecurityKey> Pem(byte[] file, ICollection<string> skipped)
    {
        var keys = new List<SecurityKey>();
        var text = InputFile.Decode(file);
        var blocks = PemBlock.ReadAll(text);
        foreach (var block in blocks)
        {
            var key = block.Label switch
            {
                "PUBLIC KEY" or "RSA PUBLIC KEY" or "EC PUBLIC KEY" => PublicKey(block),
                "CERTIFICATE" => Certificate(block),
                _ => throw new FormatException(CredentialKind.Explain(
                    Encoding.UTF8.GetBytes(block.ToPem()), $"a server accepts only PUBLIC KEY or CERTIFICATE blocks, not {block}")),
            };
            if (Problem(key) is { } problem)
                skipped.Add($"{problem} (line {block.Line})");
            else
                keys.Add(key!);
        }

        return blocks.Count > 0 || InputFile.IsBlank(text) ? keys : throw new FormatException(CredentialKind.Explain(file, NoPem));
    }

    /// <summary>As <see cref="Jwks"/>, and none when the file is empty, which is no answer of a server that says anything of keys.</summary>
    public static IReadOnlyList<SecurityKey> JwksOfFile(byte[] file, ICollection<string> skipped) =>
        InputFile.Decode(file) is var text && InputFile.IsBlank(text) ? [] : Jwks(text, skipped);

    /// <summary>
    /// Every signature key of a JSON Web Key Set, which may have none; keys for other uses are left out. So are those that cannot be used here: <paramref name="skipped"/> is told of each, and the others hold.
    /// </summary>
    public static IReadOnlyList<SecurityKey> Jwks(string json, ICollection<string> skipped) => UsableKeys(ReadSet(json), skipped);

    /// <summary>
    /// As <see cref="Jwks"/>, for a set that many people can read. It skips keys without a <c>kid</c>.
    /// It yields no key at all if one is secret, or if two have the same <c>kid</c>.
    /// </summary>
    public static IReadOnlyList<SecurityKey> PublicJwks(string json, ICollection<string> skipped)
    {
        const string Advice = "use only public keys, as printed by 'kubectl get --raw /openid/v1/jwks'";
        var set = ReadSet(json);
        if (set.Keys.Count > MaxPublicKeys)
            return Refuse($"it has {set.Keys.Count} keys; the limit is {MaxPublicKeys}");
        if (set.Keys.Any(IsSecret))
            return Refuse($"it contains a private or symmetric key; treat that key as leaked, and {Advice}");
        var byHasId = UsableKeys(set, skipped).ToLookup(static key => !string.IsNullOrEmpty(key.KeyId));
        var keys = byHasId[true].DistinctBy(static key => (key.KeyId, Thumbprint(key), TokenAlgorithm.FindRestriction(key))).ToList();
        // Some sets list each key a second time without its ID, which is no cause for a warning.
        if (byHasId[false].Select(Thumbprint).Except(keys.Select(Thumbprint)).Any())
            skipped.Add($"a key has no 'kid', and was skipped; {Advice}");
        var hasSharedId = keys.GroupBy(static key => key.KeyId).Any(static same => same.DistinctBy(Thumbprint).Count() > 1);
        return hasSharedId ? Refuse("two different keys have the same 'kid'; remove one") : keys;

        List<SecurityKey> Refuse(string problem)
        {
            skipped.Add(problem);
            return [];
        }
    }

    /// <summary>A key's thumbprint (RFC 7638). It is the same in PEM, in a certificate and in a JWKS.</summary>
    public static string Thumbprint(SecurityKey key) => Thumbprints.GetValue(key, static key => Base64UrlEncoder.Encode(key.ComputeJwkThumbprint()));

    /// <summary>A key's name in a revocation list: the start of its <see cref="Thumbprint"/>, written as a token's fingerprint is.</summary>
    public static string Fingerprint(SecurityKey key) => CustomerSecret.Fingerprint(Convert.ToHexStringLower(Base64UrlEncoder.DecodeBytes(Thumbprint(key))));

    private static bool IsSecret(JsonWebKey key) => key.Kty == "oct" || string.Concat(key.K, key.D, key.P, key.Q, key.DP, key.DQ, key.QI).Length > 0;

    private static JsonWebKeySet ReadSet(string json)
    {
        try
        {
            var entries = EntriesOf(JsonElement.Parse(json)).Select(WithoutUnusedMembers);
            return new JsonWebKeySet($$"""{"keys":[{{string.Join(',', entries)}}]}""");
        }
        catch (Exception e) when (e is ArgumentException or JsonException)
        {
            var cause = CredentialKind.Of(Encoding.UTF8.GetBytes(json)) is { } kind && kind != CredentialKind.Jwk ? $"it is {kind.Name}; {kind.Advice}"
                : e is JsonException at ? $"invalid JSON at line {at.LineNumber + 1}, column {at.BytePositionInLine + 1}; check the preceding commas and quotes"
                : "expected an object with a 'keys' array";
            throw new FormatException($"this is not a valid JSON Web Key Set (RFC 7517): {cause}", e);
        }
    }

    private static List<SecurityKey> UsableKeys(JsonWebKeySet set, ICollection<string> skipped)
    {
        var keys = new List<SecurityKey>();
        foreach (var key in set.Keys.Where(IsForSignatures))
        {
            try
            {
                keys.Add(Key(key));
            }
            catch (Exception e) when (e is FormatException or ArgumentException or CryptographicException or NotSupportedException or SecurityTokenException)
            {
                skipped.Add($"the key '{key.KeyId}' was skipped: {(e is FormatException ? e.Message : "it is malformed")}");
            }
        }

        return keys;
    }

    // A key that names an algorithm or only operations for encryption is none for signatures, also without 'use'.
    private static bool IsForSignatures(JsonWebKey key) =>
        key.Use is null or "" or "sig"
        && !IsForEncryption(key.Alg)
        && (key.KeyOps.Count == 0 || key.KeyOps.Any(static operation => operation is "sign" or "verify"));

    // RFC 7518, sections 4.1 and 5.1: RSA-OAEP, RSA1_5, ECDH-ES, A128KW, PBES2-…, dir.
    private static bool IsForEncryption(string? algorithm) => algorithm is ['R', 'S', 'A', '-' or '1', ..] or ['E', 'C', 'D', 'H', ..] or ['A', ..] or ['P', 'B', ..] or "dir";

    // The library takes any object for a set without keys: also what a server answers in its trouble, which says nothing of keys.
    private static JsonElement[] EntriesOf(JsonElement document)
    {
        if (MembersOf(document, "keys", JsonValueKind.Array) is [_, ..] lists)
            return [.. lists.SelectMany(list => list.EnumerateArray())];
        return MembersOf(document, "kty", JsonValueKind.String).Length > 0 ? [document] : throw new ArgumentException("no keys", nameof(document));
    }

    private static JsonElement[] MembersOf(JsonElement value, string name, JsonValueKind kind) => value.ValueKind == JsonValueKind.Object
        ? [.. value.EnumerateObject().Where(m => m.Name.Equals(name, StringComparison.OrdinalIgnoreCase) && m.Value.ValueKind == kind).Select(m => m.Value)]
        : [];

    // The library rejects the whole set if one of a key's lists is null or a string.
    private static string WithoutUnusedMembers(JsonElement key)
    {
        if (key.ValueKind != JsonValueKind.Object)
            return key.GetRawText();
        var used = key.EnumerateObject().Where(member => member.Value.ValueKind != JsonValueKind.Null && member.Name != "x5c");
        return "{" + string.Join(',', used.Select(Write)) + "}";

        static string Write(JsonProperty member) =>
            member is { Name: "key_ops", Value.ValueKind: JsonValueKind.String } ? $"\"key_ops\":[{member.Value.GetRawText()}]" : member.ToString();
    }

    private static SecurityKey Key(JsonWebKey key)
    {
        if (!string.IsNullOrEmpty(key.Alg) && !TokenAlgorithm.All.Contains(key.Alg))
            throw new FormatException($"its algorithm {TokenVerifier.Cut(key.Alg)} is not supported; expected one of {string.Join(", ", TokenAlgorithm.All)}");
        if (key.KeyOps.Count > 0 && !key.KeyOps.Contains("verify"))
            throw new FormatException("its 'key_ops' do not include 'verify'");
        if (key.Kty == "RSA" && (string.IsNullOrEmpty(key.N) || string.IsNullOrEmpty(key.E)))
            throw new FormatException("it lacks the 'n' and 'e' fields; to use only a certificate (x5c), add it to public-key-files as PEM");
        // The library would take the key from a certificate beside it, as another kind. The members of the key itself are there in any case (RFC 7518 section 6.3.1).
        key.X5c.Clear();
        if (!JsonWebKeyConverter.TryConvertToSecurityKey(key, out var converted) || converted is not (RsaSecurityKey or ECDsaSecurityKey or SymmetricSecurityKey))
        {
            throw new FormatException(
                $"its key type is not supported (kty '{key.Kty}'{(string.IsNullOrEmpty(key.Crv) ? "" : $", crv '{key.Crv}'")}); expected 'RSA', "
                + "'EC' (P-256, P-384 or P-521) or 'oct'");
        }

        converted.KeyId = key.KeyId;
        if (!string.IsNullOrEmpty(key.Alg))
            TokenAlgorithm.Restrict(converted, key.Alg);
        return Problem(converted) is { } problem ? throw new FormatException(problem) : converted;
    }

    /// <summary>Null for a key of a kind that is none of RSA and EC.</summary>
    private static SecurityKey? PublicKey(PemBlock pem)
    {
        try
        {
            var rsa = RSA.Create();
            rsa.ImportFromPem(pem.ToPem());
            return new RsaSecurityKey(rsa);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return EllipticCurve(pem);
        }
    }

    private static ECDsaSecurityKey? EllipticCurve(PemBlock pem)
    {
        try
        {
            var ecdsa = ECDsa.Create();
            ecdsa.ImportFromPem(pem.ToPem());
            return new ECDsaSecurityKey(ecdsa);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return IsPublicKey(pem) ? null : throw new FormatException($"{pem} is corrupt: it is neither an RSA nor an EC public key", e);
        }
    }

    /// <summary>True for a public key of any kind, false for what was damaged.</summary>
    private static bool IsPublicKey(PemBlock pem)
    {
        try
        {
            System.Security.Cryptography.X509Certificates.PublicKey.CreateFromSubjectPublicKeyInfo(pem.Data, out _);
            return true;
        }
        catch (CryptographicException)
        {
            return false;
        }
    }

    /// <summary>Null for a certificate whose key is none of RSA and EC.</summary>
    private static SecurityKey? Certificate(PemBlock pem)
    {
        try
        {
            using var certificate = X509Certificate2.CreateFromPem(pem.ToPem());
            if (certificate.GetRSAPublicKey() is { } rsa)
                return new RsaSecurityKey(rsa);
            return certificate.GetECDsaPublicKey() is { } ecdsa ? new ECDsaSecurityKey(ecdsa) : null;
        }
        catch (CryptographicException e)
        {
            throw new FormatException($"{pem} is corrupt; copy the whole block again", e);
        }
    }

    /// <summary>Why a key cannot be used here; null if it can.</summary>
    private static string? Problem(SecurityKey? key) => key switch
    {
        null => "a public key or certificate is neither RSA nor EC",
        RsaSecurityKey { KeySize: < MinRsaBits } => $"an RSA key has {key.KeySize} bits; at least {MinRsaBits} are required",
        ECDsaSecurityKey when key.KeySize is not (256 or 384 or 521) => $"an EC key uses a {key.KeySize}-bit curve; P-256, P-384 or P-521 is required",
        SymmetricSecurityKey { KeySize: < SharedSecret.MinBytes * 8 } =>
            $"a shared secret has {key.KeySize / 8} bytes; at least {SharedSecret.MinBytes} are required",
        _ => null,
    };
}

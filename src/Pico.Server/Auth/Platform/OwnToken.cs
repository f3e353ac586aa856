using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.Platform;

/// <summary>The server's own ServiceAccount token. The API server has accepted it, so a key that verifies it belongs to this cluster. Thread-safe.</summary>
internal sealed class OwnToken
{
    private readonly JsonWebToken _token;
    private readonly ConditionalWeakTable<SecurityKey, StrongBox<bool>> _verdicts = [];

    private OwnToken(JsonWebToken token) => _token = token;

    /// <summary>Its <c>iss</c>.</summary>
    public string Issuer => _token.Issuer;

    /// <summary>Returns null unless <paramref name="text"/> is a ServiceAccount's token.</summary>
    public static OwnToken? Parse(string? text)
    {
        // A kubeconfig may hold a person's token from an identity provider, whose keys must not verify ServiceAccounts.
        var isJwt = TokenVerifier.TryParse(text, out var token, out _);
        return isJwt && token!.Subject.StartsWith("system:serviceaccount:", StringComparison.Ordinal) ? new(token) : null;
    }

    /// <summary>True if <paramref name="other"/> has the same text.</summary>
    public bool IsSameAs(OwnToken? other) => _token.EncodedToken == other?._token.EncodedToken;

    /// <summary>True if <paramref name="key"/> fits its algorithm and key ID.</summary>
    public bool Names(SecurityKey key) => KeySource.MayVerify(key, _token.Alg, _token.Kid);

    /// <summary>True if <paramref name="key"/> verifies its signature. The claims do not count. Each key is tried only once.</summary>
    public bool IsSignedBy(SecurityKey key) => Names(key) && _verdicts.GetValue(key, untried => new(Verify(untried))).Value;

    private bool Verify(SecurityKey key)
    {
        try
        {
            using var provider = CryptoProviderFactory.Default.CreateForVerifying(key, _token.Alg, cacheProvider: false);
            var signed = Encoding.UTF8.GetBytes($"{_token.EncodedHeader}.{_token.EncodedPayload}");
            return provider.Verify(signed, Base64UrlEncoder.DecodeBytes(_token.EncodedSignature));
        }
        catch (Exception e) when (e is FormatException or ArgumentException or CryptographicException or NotSupportedException)
        {
            return false;
        }
    }
}

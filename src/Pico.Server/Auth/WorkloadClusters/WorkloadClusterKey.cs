using System.Security.Cryptography;
using Microsoft.IdentityModel.Tokens;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>One public key of a PicoWorkloadCluster.</summary>
internal sealed class WorkloadClusterKey(SecurityKey key)
{
    // The library's own cache holds fewer than 1,000 keys, and would import the others again at each handshake.
    private static readonly CryptoProviderFactory Uncached = new() { CacheSignatureProviders = false };

    private readonly Lazy<SecurityKey> _imported = new(() => Import(key));

    /// <summary>Its <c>kid</c>.</summary>
    public string Id { get; } = key.KeyId;

    /// <summary>Identifies the key itself, whatever its <c>kid</c> is.</summary>
    public string Thumbprint { get; } = KeyParser.Thumbprint(key);

    /// <summary>The key for verification. An RSA key is imported at its first use, because OpenSSL takes milliseconds to check one.</summary>
    public SecurityKey Verifying => _imported.Value;

    private static SecurityKey Import(SecurityKey key)
    {
        try
        {
            var imported = key is RsaSecurityKey { Rsa: null } rsa ? new RsaSecurityKey(RSA.Create(rsa.Parameters)) { KeyId = key.KeyId } : key;
            imported.CryptoProviderFactory = Uncached;
            return imported;
        }
        catch (CryptographicException)
        {
            return key; // the library fails in the same way, and reports an invalid signature
        }
    }
}

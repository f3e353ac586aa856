using System.Runtime.Versioning;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pico.Agent.Net;

/// <summary>
/// Windows's TLS runs in another process, and cannot use a key that is only in this one's memory. So a client's key goes into the account's
/// key store: once for each certificate, and not at each connect. It is deleted from there when the process ends.
/// </summary>
/// <remarks>
/// A process that is killed leaves its copy behind. Windows may also add the file's intermediate certificates to its store "Intermediate Certification
/// Authorities". That gives them no trust, and <c>uninstall</c> leaves them there.
/// </remarks>
[SupportedOSPlatform("windows")]
internal static class SchannelKeys
{
    // Each renewal adds a certificate. Earlier certificates stay, since connections may still use them.
    private static readonly Dictionary<string, X509Certificate2> Stored = CreateStore();

    /// <summary>The same certificate with a key that Schannel can use. It disposes of <paramref name="certificate"/>.</summary>
    public static X509Certificate2 Store(X509Certificate2 certificate)
    {
        using var owned = certificate;
        var hash = certificate.GetCertHashString(HashAlgorithmName.SHA256);
        lock (Stored)
        {
            if (!Stored.TryGetValue(hash, out var stored))
                Stored[hash] = stored = Load(certificate.Export(X509ContentType.Pkcs12));
            return stored;
        }
    }

    private static X509Certificate2 Load(byte[] withKey)
    {
        try
        {
            return X509CertificateLoader.LoadPkcs12(withKey, null, X509KeyStorageFlags.UserKeySet);
        }
        catch (CryptographicException) when (Environment.IsPrivilegedProcess)
        {
            // A logon without a password, as by WinRM or an ssh key, cannot open its account's store. So use the machine's store.
            return X509CertificateLoader.LoadPkcs12(withKey, null, X509KeyStorageFlags.MachineKeySet);
        }
    }

    private static Dictionary<string, X509Certificate2> CreateStore()
    {
        AppDomain.CurrentDomain.ProcessExit += static (_, _) =>
        {
            lock (Stored)
            {
                foreach (var certificate in Stored.Values)
                    certificate.Dispose();
            }
        };
        return [];
    }
}

using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pico.TestSupport.Tls;

/// <summary>A certificate and its key, as PEM files.</summary>
public sealed record CertificateFiles(string Certificate, string Key)
{
    /// <summary>Writes certificates one after the other into a file of <paramref name="folder"/>.</summary>
    public static string WriteChain(string folder, string file, params X509Certificate2[] chain)
    {
        var path = Path.Combine(folder, file);
        File.WriteAllLines(path, chain.Select(certificate => certificate.ExportCertificatePem()));
        return path;
    }

    /// <summary>Writes the key of <paramref name="certificate"/> into a file of <paramref name="folder"/> that only its owner can read.</summary>
    public static string WriteKey(string folder, string file, X509Certificate2 certificate)
    {
        var path = Path.Combine(folder, file);
        File.WriteAllText(path, certificate.ExportKeyPem());
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return path;
    }
}

/// <summary>Exports certificates that have their keys.</summary>
public static class CertificateExports
{
    /// <summary>The private key as PEM.</summary>
    public static string ExportKeyPem(this X509Certificate2 certificate)
    {
        using var key = (AsymmetricAlgorithm?)certificate.GetECDsaPrivateKey() ?? certificate.GetRSAPrivateKey()!;
        return key.ExportPkcs8PrivateKeyPem() + "\n";
    }

    /// <summary>Writes NAME.pem and NAME.key, where NAME is the common name.</summary>
    public static CertificateFiles WriteTo(this X509Certificate2 certificate, TempFolder folder) =>
        certificate.WriteTo(folder.Path, certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false));

    /// <summary>Writes <paramref name="name"/>.pem and <paramref name="name"/>.key.</summary>
    public static CertificateFiles WriteTo(this X509Certificate2 certificate, string folder, string name) =>
        new(CertificateFiles.WriteChain(folder, $"{name}.pem", certificate), CertificateFiles.WriteKey(folder, $"{name}.key", certificate));
}

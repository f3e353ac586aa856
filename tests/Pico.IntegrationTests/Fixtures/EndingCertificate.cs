using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pico.IntegrationTests.Fixtures;

/// <summary>Certificates that end when a test wants.</summary>
internal static class EndingCertificate
{
    /// <summary>A server's options for TLS on <paramref name="port"/>, with a certificate that ends in <paramref name="days"/>, or has ended.</summary>
    public static string[] Options(TempFolder folder, string port, int days)
    {
        var end = TimeProvider.System.GetUtcNow().AddDays(days);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=pico", key, HashAlgorithmName.SHA256).CreateSelfSigned(end.AddDays(-90), end);
        return
        [
            $"--{port}.tls.certificate-file", folder.Write($"{port}.crt", certificate.ExportCertificatePem()),
            $"--{port}.tls.key-file", folder.Write($"{port}.key", key.ExportPkcs8PrivateKeyPem()),
        ];
    }
}

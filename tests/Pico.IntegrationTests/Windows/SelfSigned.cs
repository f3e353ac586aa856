using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pico.IntegrationTests.Windows;

/// <summary>Makes certificates with a key that Windows's TLS can use.</summary>
internal static class SelfSigned
{
    /// <summary>Makes one for <paramref name="name"/>, and also writes it as NAME.pem and NAME.key.</summary>
    public static X509Certificate2 Make(string name, string folder)
    {
        using var key = RSA.Create(2048);
        using var certificate = new TestCertificate(name) { Hosts = [name], Key = key }.Sign();
        certificate.WriteTo(folder, name);
        return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
    }
}

using System.Security.Cryptography.X509Certificates;

namespace Pico.TestSupport.Tls;

/// <summary>A certificate authority that only the tests trust: a root, or an intermediate one below <paramref name="issuer"/>.</summary>
/// <param name="name">Its common name.</param>
/// <param name="issuer">The authority above it.</param>
/// <param name="days">How long it is valid from now.</param>
public sealed class TestAuthority(string name, TestAuthority? issuer = null, int days = 30) : IDisposable
{
    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";

    private static readonly DateTimeOffset Start = TestCertificate.InDays(-10);

    // Strict clients, such as Python 3.13, demand it of an authority.
    private static readonly X509KeyUsageExtension SignsCertificates = new(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true);

    /// <summary>Its own certificate, with the key.</summary>
    public X509Certificate2 Certificate { get; } = new TestCertificate(name)
    {
        IsAuthority = true,
        Extensions = issuer is null ? [SignsCertificates] : [SignsCertificates, issuer.KeyIdentifier],
        Issuer = issuer?.Certificate,
        NotBefore = Start,
        NotAfter = Start.AddDays(10 + days),
    }.Sign();

    private X509Extension KeyIdentifier =>
        X509AuthorityKeyIdentifierExtension.CreateFromCertificate(Certificate, includeKeyIdentifier: true, includeIssuerAndSerial: false);

    /// <summary>Makes a certificate for a server and client called <paramref name="name"/>, also at 127.0.0.1. By default it ends in 25 days.</summary>
    public X509Certificate2 Issue(string name, DateTimeOffset? notAfter = null, bool forClients = true, string? issuerAddress = null)
    {
        var uses = new X509EnhancedKeyUsageExtension(forClients ? [new(ServerUse), new(ClientUse)] : [new(ServerUse)], critical: true);
        X509Extension[] download = issuerAddress is null ? [] : [new X509AuthorityInformationAccessExtension(null, [issuerAddress])];
        return new TestCertificate(name)
        {
            Hosts = [name, "127.0.0.1"],
            IsAuthority = false,
            Issuer = Certificate,
            NotBefore = Start,
            NotAfter = notAfter ?? Start.AddDays(35),
            Extensions = [uses, KeyIdentifier, .. download],
        }.Sign();
    }

    /// <summary>Signs the name and the key of <paramref name="other"/>, for those who know only this authority.</summary>
    public X509Certificate2 CrossSign(TestAuthority other, DateTimeOffset? notAfter = null)
    {
        using var key = other.Certificate.GetECDsaPrivateKey();
        return new TestCertificate(other.Certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false))
        {
            IsAuthority = true,
            Extensions = [SignsCertificates, KeyIdentifier],
            Key = key,
            Issuer = Certificate,
            NotBefore = Start.AddDays(1),
            NotAfter = notAfter ?? Start.AddDays(35),
        }.Sign();
    }

    /// <summary>Writes its certificate as NAME.pem, and returns the path. A file that is right already stays, since a program may be reading it.</summary>
    public string WriteTo(TempFolder folder)
    {
        var (path, text) = (folder.File($"{name}.pem"), Certificate.ExportCertificatePem() + "\n");
        if (!File.Exists(path) || File.ReadAllText(path) != text)
            File.WriteAllText(path, text);
        return path;
    }

    public void Dispose() => Certificate.Dispose();
}

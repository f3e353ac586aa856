using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pico.TestSupport.Tls;

/// <summary>Describes a certificate that nobody else trusts. It is valid from yesterday until tomorrow unless said otherwise.</summary>
/// <param name="Name">Its common name; empty for a certificate without a subject.</param>
public sealed record TestCertificate(string Name)
{
    /// <summary>The host names and addresses for which it is valid.</summary>
    public string[] Hosts { get; init; } = [];

    public DateTimeOffset NotBefore { get; init; } = InDays(-1);

    public DateTimeOffset NotAfter { get; init; } = InDays(1);

    /// <summary>Its basic constraints; null for none.</summary>
    public bool? IsAuthority { get; init; }

    /// <summary>Further extensions.</summary>
    public X509Extension[] Extensions { get; init; } = [];

    /// <summary>An RSA or EC key, which stays the caller's; null for a new key on P-256.</summary>
    public AsymmetricAlgorithm? Key { get; init; }

    /// <summary>Who signs it, with an EC key; null if it signs itself. The issuer need not be entitled to sign.</summary>
    public X509Certificate2? Issuer { get; init; }

    /// <summary>The date so many days from now.</summary>
    public static DateTimeOffset InDays(double days) => TimeProvider.System.GetUtcNow().AddDays(days);

    /// <summary>Makes a self-signed certificate with the defaults.</summary>
    public static X509Certificate2 Create(string name) => new TestCertificate(name).Sign();

    /// <summary>Writes what <c>openssl req -x509</c> would: an authority that signs itself, for <paramref name="name"/> and 127.0.0.1, for a month.</summary>
    public static CertificateFiles WriteSelfSigned(TempFolder folder, string name) =>
        new TestCertificate(name) { Hosts = [name, "127.0.0.1"], IsAuthority = true, NotAfter = InDays(30) }.Sign().WriteTo(folder);

    /// <summary>Makes the certificate, with its key.</summary>
    public X509Certificate2 Sign()
    {
        using var ownKey = Key is null ? ECDsa.Create(ECCurve.NamedCurves.nistP256) : null;
        var curve = ownKey ?? Key as ECDsa;
        var subject = Name.Length > 0 ? $"CN={Name}" : "";
        var request = curve is null
            ? new CertificateRequest(subject, (RSA)Key!, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : new CertificateRequest(subject, curve, HashAlgorithmName.SHA256);
        foreach (var extension in ListExtensions(request.PublicKey))
            request.CertificateExtensions.Add(extension);
        if (Issuer is null)
            return request.CreateSelfSigned(NotBefore, NotAfter);

        using var issuerKey = Issuer.GetECDsaPrivateKey()!;
        var signer = X509SignatureGenerator.CreateForECDsa(issuerKey);
        using var certificate = request.Create(Issuer.SubjectName, signer, NotBefore, NotAfter, RandomNumberGenerator.GetBytes(8));
        return curve is null ? certificate.CopyWithPrivateKey((RSA)Key!) : certificate.CopyWithPrivateKey(curve);
    }

    private IEnumerable<X509Extension> ListExtensions(PublicKey key)
    {
        yield return new X509SubjectKeyIdentifierExtension(key, critical: false);
        if (IsAuthority is { } isAuthority)
            yield return new X509BasicConstraintsExtension(isAuthority, hasPathLengthConstraint: false, 0, critical: true);
        foreach (var extension in Extensions)
            yield return extension;
        if (Hosts.Length == 0)
            yield break;

        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in Hosts)
        {
            if (IPAddress.TryParse(host, out var address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
        }

        yield return names.Build();
    }
}

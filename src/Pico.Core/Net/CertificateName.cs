using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pico.Core.Net;

/// <summary>Names a certificate in messages. Its subject alone does not do, because public CAs leave that empty in short-lived certificates.</summary>
public static class CertificateName
{
    private const string AlternativeNamesOid = "2.5.29.17";

    /// <summary>Returns the first that it has of these: DNS name, common name, subject, IP address, URI and serial number.</summary>
    public static string Of(X509Certificate certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        var name = certificate is X509Certificate2 parsed ? FindName(parsed) : certificate.Subject;
        return name.Length > 0 ? PrintableText.Of(name) : $"serial number {certificate.GetSerialNumberString()}";
    }

    /// <summary>As <see cref="Of"/>, but prefers the whole subject. A fleet's clients often share their DNS name or common name.</summary>
    public static string OfClient(X509Certificate certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        return certificate.Subject.Length > 0 ? PrintableText.Of(certificate.Subject) : Of(certificate);
    }

    private static string FindName(X509Certificate2 certificate)
    {
        try
        {
            if (certificate.GetNameInfo(X509NameType.DnsName, forIssuer: false) is [_, ..] host)
                return host;
            if (certificate.Subject.Length > 0 || certificate.Extensions[AlternativeNamesOid] is not { } names)
                return certificate.Subject;
            var address = new X509SubjectAlternativeNameExtension(names.RawData).EnumerateIPAddresses().FirstOrDefault();
            return address?.ToString() ?? certificate.GetNameInfo(X509NameType.UrlName, forIssuer: false);
        }
        catch (CryptographicException)
        {
            return certificate.Subject; // a peer's certificate can have malformed names
        }
    }
}

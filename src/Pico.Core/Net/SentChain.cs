using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pico.Core.Net;

/// <summary>
/// Makes TLS send a certificate file's full chain. .NET builds its own chain, and ends it at the first root that this machine trusts.
/// That would drop a cross-signed certificate, which peers with older roots need. So this class gives .NET no root to stop at.
/// </summary>
public static class SentChain
{
    /// <summary>Creates a context that presents <paramref name="certificate"/> and its intermediates from <paramref name="file"/>.</summary>
    /// <param name="certificate">The first certificate of the file, with its key.</param>
    /// <param name="file">All certificates of the file.</param>
    /// <param name="clientAuthorities">A server sends their names too, so that a client with several certificates can choose.</param>
    public static SslStreamCertificateContext Create(
        X509Certificate2 certificate, X509Certificate2Collection file, X509Certificate2Collection? clientAuthorities = null)
    {
        // Trust only the leaf, which cannot shorten its own chain. An empty list would mean the system's roots.
        var whole = Build(certificate, file, SslCertificateTrust.CreateForX509Collection([certificate]));
        if (clientAuthorities is null)
            return whole;
        // .NET also ends the chain at the client authorities. Their names are only a hint, so omit them if they shorten the chain.
        var naming = Build(certificate, file, SslCertificateTrust.CreateForX509Collection(clientAuthorities, sendTrustInHandshake: true));
        return naming.IntermediateCertificates.Count >= whole.IntermediateCertificates.Count ? naming : whole;
    }

    /// <summary>Makes a client present <paramref name="chain"/>, which must come from <see cref="Create"/>.</summary>
    public static void Show(SslClientAuthenticationOptions options, SslStreamCertificateContext chain)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.ClientCertificateContext = chain;
        // Without a policy, the framework would verify the server by the context's own list, and not by the system's roots.
        options.CertificateChainPolicy ??= TrustAnchors.SystemPolicy();
    }

    /// <summary>The certificates of <paramref name="file"/> that <paramref name="chain"/> does not send. Roots are not among them: no peer needs one.</summary>
    public static IEnumerable<X509Certificate2> LeftOut(SslStreamCertificateContext chain, X509Certificate2Collection file)
    {
        ArgumentNullException.ThrowIfNull(chain);
        return file.Where(one => !IsRoot(one) && !IsAmong(one, [chain.TargetCertificate, .. chain.IntermediateCertificates]));
    }

    /// <summary>True if one of <paramref name="others"/> has the same bytes. Equals looks only at issuer and serial number, which anyone can copy.</summary>
    public static bool IsAmong(X509Certificate2 certificate, IEnumerable<X509Certificate2> others) =>
        others.Any(other => other.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span));

    /// <summary>The HTTP URL of the issuer's certificate, from the Authority Information Access extension; null if there is none.</summary>
    public static string? AddressOfIssuer(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        try
        {
            return certificate.Extensions.OfType<X509AuthorityInformationAccessExtension>().SelectMany(e => e.EnumerateCAIssuersUris())
                .FirstOrDefault(address => address.StartsWith("http://", StringComparison.OrdinalIgnoreCase));
        }
        catch (CryptographicException)
        {
            return null; // a peer's damaged extension
        }
    }

    /// <summary>
    /// True if the certificate is self-signed. Key identifiers are compared too, because subject and issuer also match when a CA signs its next key.
    /// </summary>
    public static bool IsRoot(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        if (!certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData))
            return false;
        var own = certificate.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault();
        var signer = certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier;
        return own is null || signer is null || own.SubjectKeyIdentifierBytes.Span.SequenceEqual(signer.Value.Span);
    }

    private static SslStreamCertificateContext Build(X509Certificate2 certificate, X509Certificate2Collection file, SslCertificateTrust trust) =>
        SslStreamCertificateContext.Create(certificate, [.. file.Where(one => !IsRoot(one))], offline: true, trust);
}

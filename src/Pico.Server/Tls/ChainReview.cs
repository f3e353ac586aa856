using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Pico.Core.Net;

namespace Pico.Server.Tls;

/// <summary>How a client that trusts this machine's certificate authorities would evaluate a port's chain.</summary>
/// <param name="Needed">The sent certificates that such a client needs. This excludes a cross-signed certificate for older clients.</param>
/// <param name="HasUnknownIssuer">The certificate stands alone, and neither its file nor this machine has its issuer.</param>
internal sealed record ChainReview(IReadOnlyList<X509Certificate2> Needed, bool HasUnknownIssuer)
{
    /// <summary>Reviews <paramref name="sent"/>, which was made of <paramref name="file"/>.</summary>
    public static ChainReview Of(SslStreamCertificateContext sent, X509Certificate2Collection file)
    {
        using var chain = new X509Chain { ChainPolicy = { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true } };
        chain.ChainPolicy.ExtraStore.AddRange(file);
        chain.Build(sent.TargetCertificate);
        X509Certificate2[] path = [.. chain.ChainElements.Select(element => element.Certificate)];
        var review = new ChainReview(
            [sent.TargetCertificate, .. sent.IntermediateCertificates.Where(one => SentChain.IsAmong(one, path))],
            path.Length == 1 && !SentChain.IsRoot(sent.TargetCertificate));
        Array.ForEach(path, one => one.Dispose());
        return review;
    }
}

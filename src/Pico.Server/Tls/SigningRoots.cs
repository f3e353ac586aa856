using System.Security.Cryptography.X509Certificates;
using Pico.Core.Net;

namespace Pico.Server.Tls;

/// <summary>Finds the root CAs in a certificate file that have signed its chain. They are not sent, but peers that trust them fail once they expire.</summary>
internal static class SigningRoots
{
    /// <summary>Returns the roots of <paramref name="file"/> to which <paramref name="certificate"/> has a chain, in order of expiry.</summary>
    /// <remarks>Of a CA that was issued again with the same key, only the last to expire counts.</remarks>
    public static IReadOnlyList<X509Certificate2> Find(X509Certificate2 certificate, X509Certificate2Collection file)
    {
        if (SentChain.IsRoot(certificate))
            return [];
        X509Certificate2[] intermediates = [.. file.Where(static one => !SentChain.IsRoot(one))];
        return
        [
            .. file.Where(one => SentChain.IsRoot(one) && HasSigned(one, certificate, intermediates))
                .OrderByDescending(static root => root.NotAfter)
                .DistinctBy(static root => root.GetPublicKeyString())
                .Reverse(),
        ];
    }

    private static bool HasSigned(X509Certificate2 root, X509Certificate2 certificate, X509Certificate2[] intermediates)
    {
        using var chain = new X509Chain
        {
            ChainPolicy =
            {
                RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid,
            },
        };
        chain.ChainPolicy.CustomTrustStore.Add(root);
        chain.ChainPolicy.ExtraStore.AddRange(intermediates);
        var hasSigned = chain.Build(certificate);
        foreach (var element in chain.ChainElements)
            element.Certificate.Dispose();
        return hasSigned;
    }
}

using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Pico.Core.Net;

namespace Pico.Core.Files;

/// <summary>Reads chains, authorities and their keys. What is wrong is a <see cref="FormatException"/> that names the line and the cause.</summary>
public static class PemCertificates
{
    private const string Ed25519 = "1.3.101.112";
    private const string Ed448 = "1.3.101.113";

    /// <summary>All certificates of a file, at least one. Whole blocks of other kinds may stand beside them.</summary>
    public static X509Certificate2Collection Read(byte[] file)
    {
        var certificates = new X509Certificate2Collection();
        foreach (var block in PemBlock.ReadAll(InputFile.Decode(file)).Where(b => b.Label == "CERTIFICATE"))
        {
            try
            {
                certificates.Add(X509Certificate2.CreateFromPem(block.ToPem()));
            }
            catch (CryptographicException e)
            {
                throw new FormatException($"{block} is malformed; copy the whole block again", e);
            }
        }

        return certificates.Count > 0 ? certificates : throw new FormatException(CredentialKind.Explain(file, "it contains no PEM certificate"));
    }

    /// <summary>As <see cref="Read"/>, for a file that comes with <paramref name="keyFile"/>. It says so if the two are swapped.</summary>
    public static X509Certificate2Collection ReadChain(byte[] file, byte[] keyFile)
    {
        const string Certificate = "BEGIN CERTIFICATE-----";
        var text = InputFile.Decode(file);
        if (text.Contains(Certificate, StringComparison.Ordinal) || !text.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
            return Read(file);
        throw new FormatException(InputFile.Decode(keyFile).Contains(Certificate, StringComparison.Ordinal)
            ? "the certificate and its key are swapped; exchange the two files"
            : "it contains no PEM certificate, only a PEM private key; specify the matching certificate");
    }

    /// <summary>
    /// Names the first block with certificates that <see cref="Read"/> passes over, and how to convert it; null if there is none.
    /// A <c>TRUSTED CERTIFICATE</c> is not read because its additions can also say that it must not be trusted.
    /// </summary>
    public static string? FindUnread(byte[] file) => PemBlock.ReadAll(InputFile.Decode(file))
        .Select(block => CredentialKind.OfUnreadBlock(block.Label) is { } kind ? $"{block} is ignored; {kind.Advice}" : null)
        .FirstOrDefault(text => text is not null);

    /// <summary>The first certificate of <paramref name="chain"/> with its key, which is any of those in <paramref name="keyFile"/>.</summary>
    public static X509Certificate2 WithKey(X509Certificate2Collection chain, byte[] keyFile)
    {
        ArgumentNullException.ThrowIfNull(chain);
        if (chain[0].GetKeyAlgorithm() is Ed25519 or Ed448)
            throw new FormatException("the certificate is for an Ed25519 or Ed448 key, which is not supported; use an RSA or EC certificate");
        var keys = PemBlock.PrivateKeys(keyFile);
        if (Join(chain[0], keys) is { } own)
            return own;
        for (var i = 1; i < chain.Count; i++)
        {
            using var other = Join(chain[i], keys);
            if (other is not null)
                throw new FormatException($"the key matches certificate {i + 1} in the chain; put that certificate first, followed by its CAs");
        }

        throw new FormatException($"the key at line {keys[0].Line} does not match the certificate ({CertificateName.Of(chain[0])})");
    }

    private static X509Certificate2? Join(X509Certificate2 certificate, IReadOnlyList<PemBlock> keys)
    {
        foreach (var key in keys)
        {
            try
            {
                return X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key.ToPem());
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException)
            {
                // The key of another certificate.
            }
        }

        return null;
    }
}

using Pico.Core;
using Pico.Core.Files;

namespace Pico.Cli.Invitations;

/// <summary>The certificate authorities that an invitation holds. Agents never update themselves, so these must last for years.</summary>
internal static class AuthorityFile
{
    private const string Remedy = "add a root certificate that is valid for years (docs/production.md)";

    /// <summary>The certificates of a file, as PEM text. Throws <see cref="FormatException"/> if it has none, or all have expired.</summary>
    /// <param name="path">The value of <c>--ca-file</c>.</param>
    /// <param name="now">The present time.</param>
    /// <param name="warn">Receives a warning if all certificates expire within a year.</param>
    public static string Read(string path, DateTimeOffset now, Action<string> warn)
    {
        try
        {
            var certificates = PemCertificates.Read(InputFile.ReadBytes(path));
            var end = certificates.Max(certificate => new DateTimeOffset(certificate.NotAfter.ToUniversalTime()));
            if (end <= now)
                throw new FormatException($"its last certificate expired at {Timestamp.Format(end)}, so the agent would not trust any server; {Remedy}");
            if (end < now.AddYears(1))
                warn(
                    $"--ca-file {path}: its last certificate expires at {Timestamp.Format(end)}, "
                        + $"after which the customer will need a new invitation; {Remedy}");
            // Export the certificates again, so that a private key in the same file never reaches the customer.
            return string.Concat(certificates.Select(certificate => certificate.ExportCertificatePem() + "\n"));
        }
        catch (FormatException e)
        {
            throw new FormatException($"--ca-file {path}: {e.Message}", e);
        }
    }
}

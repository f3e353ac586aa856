namespace Pico.Model;

/// <summary>Decides when a certificate is reported as expiring. The status and the log ask it, and the alert reads its answer from a gauge.</summary>
public static class CertificateWarning
{
    // Issuers' clients, such as cert-manager, renew when a third of the lifetime is left. So half of that time passes before a warning.
    private const int PartsOfLifetime = 6;

    /// <summary>
    /// Returns how long before <paramref name="end"/> the warning begins: a sixth of the lifetime, and at most <see cref="ClusterHealth.TimeToRenew"/>.
    /// That maximum also applies if <paramref name="start"/> is unknown or impossible.
    /// </summary>
    public static TimeSpan PeriodOf(DateTimeOffset? start, DateTimeOffset end)
    {
        if (start is not { } known || known >= end)
            return ClusterHealth.TimeToRenew;
        var part = (end - known) / PartsOfLifetime;
        return part < ClusterHealth.TimeToRenew ? part : ClusterHealth.TimeToRenew;
    }

    /// <summary>The period for the ingress certificate that expires at <paramref name="end"/>. If agents disagree on its start, the earliest counts.</summary>
    public static TimeSpan PeriodOf(IEnumerable<SeenCertificate> sightings, DateTimeOffset end) =>
        PeriodOf(sightings.Where(seen => seen.EndsAt == end).Min(static seen => seen.StartsAt), end);

    /// <summary>The period for a port's certificate.</summary>
    public static TimeSpan PeriodOf(PortCertificate certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        return certificate.EndsAt - certificate.WarnsAt;
    }
}

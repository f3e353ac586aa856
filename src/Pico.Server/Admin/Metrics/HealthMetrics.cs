using System.Diagnostics.Metrics;
using System.Globalization;
using Pico.Model;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Node;

namespace Pico.Server.Admin.Metrics;

/// <summary>
/// Metrics of this node's certificates, expiring credentials and lists (customers, revoked tokens, ports).
/// A scrape queries no other node, so alert rules must compare the nodes.
/// </summary>
internal sealed class HealthMetrics
{
    private readonly OwnLists _lists;
    private readonly OwnCertificates _certificates;
    private readonly TimeProvider _time;

    public HealthMetrics(IMeterFactory meters, OwnLists lists, OwnCertificates certificates, OwnCredentials credentials, TimeProvider time)
    {
        (_lists, _certificates, _time) = (lists, certificates, time);
        var meter = ServerMeter.Of(meters);
        meter.CreateObservableGauge("pico.certificate.remaining", MeasureCertificates, "s", "Time until a port's certificate expires; negative once expired.");
        meter.CreateObservableGauge(
            "pico.certificate.warning_period", MeasureWarningPeriods, "s", "How long before its expiry a port's certificate is reported as expiring.");
        meter.CreateObservableGauge(
            "pico.list.broken", MeasureBroken, null, "1 if the server cannot fully apply a list of customers, revoked tokens, ports or issuer keys.");
        meter.CreateObservableGauge("pico.list.digest", MeasureDigests, null, "Checksum of a customer or revocation list, for comparing servers; 0 if empty.");
        meter.CreateObservableGauge(
            SeriesLimits.PerCredential, () => credentials.Due().Select(Measure), "s",
            "Time until a credential in use expires: a customer's secret in its last three days, or a long-lived token in its last day (first 1,000).");
    }

    private static KeyValuePair<string, object?> List(string name) => new("list", name);

    private static Measurement<double> OfPort(string port, TimeSpan time) =>
        new(Math.Floor(time.TotalSeconds), new KeyValuePair<string, object?>("port", port));

    // Use only 12 hex digits, because Prometheus values have 53 bits of precision.
    private static long NumberOf(string digest) =>
        long.TryParse(digest.AsSpan(0, Math.Min(digest.Length, 12)), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private IEnumerable<Measurement<int>> MeasureBroken() =>
        _lists.Snapshot().Select(static list => new Measurement<int>(list.Error is null ? 0 : 1, List(list.Name)));

    private IEnumerable<Measurement<long>> MeasureDigests() =>
        _lists.Snapshot().Where(static list => list.Digest is not null).Select(static list => new Measurement<long>(NumberOf(list.Digest!), List(list.Name)));

    private IEnumerable<Measurement<double>> MeasureCertificates() => ListCertificates().Select(static each => OfPort(each.Port, each.Remaining));

    private IEnumerable<Measurement<double>> MeasureWarningPeriods() => ListCertificates().Select(static each => OfPort(each.Port, each.WarningPeriod));

    private IEnumerable<(string Port, TimeSpan Remaining, TimeSpan WarningPeriod)> ListCertificates()
    {
        var now = _time.GetUtcNow();
        foreach (var own in _certificates.OfPorts())
        {
            yield return (own.Port, own.EndsAt - now, CertificateWarning.PeriodOf(own));
            // Alerts take zero for an expired certificate, so a root's series ends before that.
            if (own.Authority?.EndsAt - now is { TotalSeconds: >= 1 } remaining)
                yield return (ClusterHealth.NameAuthority(own.Port), remaining, ClusterHealth.TimeToRenew);
        }

        var seen = _certificates.Seen();
        if (ClusterHealth.IngressEnd(seen) is { } end)
            yield return (ClusterHealth.Ingress, end - now, CertificateWarning.PeriodOf(seen, end));
    }

    private Measurement<double> Measure(ExpiringCredential credential) => new(
        Math.Floor((credential.ExpiresAt - _time.GetUtcNow()).TotalSeconds),
        new("holder", credential.Holder), new("credential", credential.IsSecret ? "secret" : "token"));
}

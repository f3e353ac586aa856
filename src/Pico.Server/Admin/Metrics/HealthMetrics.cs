using System.Diagnostics.Metrics;
using Pico.Model;
using Pico.Server.Admin.Fleet;
using Pico.Server.Node;

namespace Pico.Server.Admin.Metrics;

/// <summary>This node's lists and certificates. A scrape asks no other node, so the alerts compare the nodes.</summary>
internal sealed class HealthMetrics
{
    private readonly OwnCertificates _certificates;
    private readonly TimeProvider _time;

    public HealthMetrics(IMeterFactory meters, OwnCertificates certificates, TimeProvider time)
    {
        (_certificates, _time) = (certificates, time);
        var meter = ServerMeter.Of(meters);
        meter.CreateObservableGauge("pico.certificate.remaining", MeasureCertificates, "s", "Time until the certificate of a port ends; negative afterwards.");
    }

    private IEnumerable<Measurement<double>> MeasureCertificates()
    {
        foreach (var own in _certificates.OfPorts())
            yield return Remaining(own.Port, own.EndsAt);
        if (ClusterHealth.IngressEnd(_certificates.Seen()) is { } end)
            yield return Remaining(ClusterHealth.Ingress, end);
    }

    private Measurement<double> Remaining(string port, DateTimeOffset end) =>
        new(Math.Floor((end - _time.GetUtcNow()).TotalSeconds), new KeyValuePair<string, object?>("port", port));
}

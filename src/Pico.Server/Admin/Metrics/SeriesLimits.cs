using System.Collections.Frozen;
using System.Diagnostics.Metrics;
using Pico.Server.Tunnels;

namespace Pico.Server.Admin.Metrics;

/// <summary>
/// Limits the cardinality of metrics. The exporter never frees a label set, so it gets only instruments with fixed label values.
/// The other instruments limit their own series, and <see cref="MetricsEndpoint"/> writes them.
/// </summary>
internal static class SeriesLimits
{
    /// <summary>The maximum number of label sets per instrument in the exporter. These labels are reasons, states and the like.</summary>
    public const int OfFixedLabels = 200;

    /// <summary>The instrument whose label names offline customers.</summary>
    public const string PerCustomer = "pico.customer.offline";

    /// <summary>The instrument whose label names workload clusters. It has one series for each.</summary>
    public const string PerWorkloadCluster = "pico.workload_cluster.state";

    /// <summary>The instrument whose label names the workload clusters with a refused renewal.</summary>
    public const string PerRefusedRenewal = "pico.workload_cluster.renewal_refused";

    /// <summary>The instrument whose label names the holders of credentials that are about to expire.</summary>
    public const string PerCredential = "pico.expiring_credential.remaining";

    /// <summary>How many customers' traffic a node reports: those with the most bytes.</summary>
    public const int MaxCustomers = 2000;

    /// <summary>The instruments of per-customer traffic.</summary>
    public const string CustomerBytes = "pico.customer.bytes", CustomerConnections = "pico.customer.connections", CustomerAgents = "pico.customer.agents";

    /// <summary>The instruments whose labels name endpoints.</summary>
    public static FrozenSet<string> PerEndpoint { get; } = FrozenSet.Create(
        StringComparer.Ordinal,
        "pico.requests", "pico.request.duration", "pico.request.time_to_head", "pico.tcp.connections", "pico.endpoint.bytes", "pico.endpoint.in_flight", "pico.endpoint.upstreams",
        "pico.upstream.ejections", "pico.upstream.recoveries", "pico.tcp.failures", "pico.tcp.cuts", "pico.endpoint.unresponsive_upstreams",
        "pico.endpoint.problem");

    /// <summary>True if the values of its labels come and go.</summary>
    public static bool HasChangingLabels(Instrument instrument) =>
        PerEndpoint.Contains(instrument.Name)
        || instrument.Name is PerWorkloadCluster or PerRefusedRenewal or PerCredential
        || instrument.Name is TokenExpiryMetrics.Name or PerCustomer or CustomerBytes or CustomerConnections or CustomerAgents;
}

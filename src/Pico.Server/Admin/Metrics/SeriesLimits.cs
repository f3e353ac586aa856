using System.Collections.Frozen;
using System.Diagnostics.Metrics;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Server.Admin.Metrics;

/// <summary>
/// How many label sets an instrument may have. The exporter takes memory for all of them at once, about 90 bytes each, so only what has the label <c>endpoint</c> may have many.
/// </summary>
internal static class SeriesLimits
{
    /// <summary>What all endpoints can bring in a bad hour.</summary>
    public const int OfEndpoints = 10 * EndpointSeries.MaxEndpoints;

    /// <summary>For a histogram, which forgets none: as many names of endpoints that came and went as are told apart, twice.</summary>
    public const int OfEndpointHistograms = 2 * EndpointSeries.MaxEndpoints;

    /// <summary>Of all others: their labels are reasons, states and the like.</summary>
    public const int OfOthers = 200;

    /// <summary>The instrument whose label names customers. The exporter keeps each name that it ever had.</summary>
    public const string PerCustomer = "pico.customer.offline";

    /// <summary>How many customers' traffic a node reports: those with the most bytes.</summary>
    public const int MaxCustomers = 2000;

    /// <summary>The instruments of that traffic.</summary>
    public const string CustomerBytes = "pico.customer.bytes", CustomerConnections = "pico.customer.connections", CustomerAgents = "pico.customer.agents";

    /// <summary>The instruments whose labels name endpoints.</summary>
    public static FrozenSet<string> PerEndpoint { get; } = FrozenSet.Create(
        StringComparer.Ordinal,
        "pico.requests", "pico.request.duration", "pico.request.time_to_head", "pico.tcp.connections", "pico.endpoint.bytes", "pico.endpoint.in_flight", "pico.endpoint.upstreams",
        "pico.upstream.ejections", "pico.upstream.recoveries", "pico.tcp.failures", "pico.tcp.cuts");

    public static int Of(Instrument instrument, bool hasCustomers = true) =>
        instrument.Name == TokenExpiryMetrics.Name ? 2 * TokenExpiryMetrics.MaxSubjects
        : instrument.Name is PerCustomer or CustomerBytes or CustomerConnections or CustomerAgents ? (hasCustomers ? OfEndpoints : OfOthers)
        : !PerEndpoint.Contains(instrument.Name) ? OfOthers
        : instrument is Histogram<double> ? OfEndpointHistograms
        : OfEndpoints;
}

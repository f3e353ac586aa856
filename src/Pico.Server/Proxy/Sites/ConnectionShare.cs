using Pico.Server.Limits;
using Pico.Server.Limits.Sites;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Sites;

namespace Pico.Server.Proxy.Sites;

/// <summary>Keeps the last twentieth of <c>proxy.max-connections</c> from a site whose busy connections dominate. Any thread.</summary>
internal sealed class ConnectionShare
{
    private readonly OpenClients _clients;
    private readonly RouteTable _routes;
    private readonly LimitMetrics _metrics;
    private readonly SiteSurvey _survey;
    private readonly int _reserveFrom;

    public ConnectionShare(OpenClients clients, RouteTable routes, LimitMetrics metrics, TimeProvider time)
    {
        (_clients, _routes, _metrics) = (clients, routes, metrics);
        _survey = new(routes, Measure, time);
        _reserveFrom = SiteRule.ReserveFrom(clients.Limit);
        metrics.NameHolder(Limit.Connections, () => _survey.FindLargest() is { IsWorthNaming: true } largest ? Describe(largest) : null);
    }

    /// <summary>False if the connection with that <paramref name="use"/> must not become busy for <paramref name="endpointId"/>.</summary>
    public bool Admits(string endpointId, ConnectionUse use)
    {
        if (_clients.Count <= _reserveFrom || _survey.FindLargest() is not { } largest || !largest.Dominates(_clients.Limit))
            return true;

        // The site keeps its open connections. But a gateway's pool must not hand it those that were opened for other sites.
        var isKept = use.LastEndpointId is { } last && _routes.SiteOf(last) == largest.Site;
        if (isKept || _routes.SiteOf(endpointId) != largest.Site)
            return true;

        if (_metrics.Count(Limit.Connections))
            _metrics.Report(Limit.Connections, $"{Describe(largest)}. The remaining connections are reserved for other sites");
        return false;
    }

    private static string Describe(SiteShare share) => $"{share.Site.Describe()}, with {share.Held} busy connections";

    private IEnumerable<(string, long)> Measure() =>
        _clients.Served.Select(static client => client.Value.Use.EndpointId).OfType<string>().Select(static id => (id, 1L));
}

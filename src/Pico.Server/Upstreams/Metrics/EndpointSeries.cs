namespace Pico.Server.Upstreams.Metrics;

/// <summary>
/// Which endpoints are told apart in metrics: the first <see cref="MaxEndpoints"/> that had something to count, the others together as <c>other</c>. One that
/// has had no upstream and no request for <see cref="Memory"/> is forgotten, and makes room. Safe from any thread; a look-up takes no lock and no memory.
/// </summary>
internal sealed class EndpointSeries(RouteTable routes, TimeProvider time)
{
    /// <summary>How many endpoints are told apart.</summary>
    public const int MaxEndpoints = 1000;

    /// <summary>The label of the endpoints that are not told apart.</summary>
    public const string Other = "other";

    /// <summary>How long what was counted of an endpoint that is gone can still be asked for: some scrapes, so that its last errors are seen, and a restart of its agents.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromMinutes(10);

    private readonly EndpointNames<EndpointCounters> _endpoints = new(MaxEndpoints, static id => new(id), routes, time);
    private readonly EndpointCounters _none = new("");
    private readonly EndpointCounters _other = new(Other);

    /// <summary>Where <paramref name="endpointId"/> (as the route table spells it; empty: no endpoint was found) is counted.</summary>
    public EndpointCounters Of(string endpointId) => endpointId.Length == 0 ? _none : _endpoints.Find(endpointId) ?? _other;

    /// <summary>Drops expired endpoints and returns all counters. Called on metric collection.</summary>
    public IEnumerable<EndpointCounters> All()
    {
        Forget();
        return _endpoints.All.Select(static e => e.Value).Append(_other).Append(_none);
    }

    /// <summary>Those that have a name and an upstream, with their upstreams.</summary>
    public IEnumerable<(EndpointCounters Counters, EndpointUpstreams Endpoint)> Present()
    {
        foreach (var (id, counters) in _endpoints.All)
        {
            if (routes.TryGet(id, out var endpoint))
                yield return (counters, endpoint);
        }
    }

    private void Forget()
    {
        var now = time.GetTimestamp();
        foreach (var (id, counters) in _endpoints.All)
        {
            if (routes.TryGet(id, out _) || _endpoints.IsStillRequested(id))
                counters.GoneSince = 0;
            else if (counters.GoneSince == 0)
                counters.GoneSince = Math.Max(1, now);
            else if (time.GetElapsedTime(counters.GoneSince, now) >= Memory)
                _endpoints.Remove(id);
        }
    }
}

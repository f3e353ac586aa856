namespace Pico.Server.Upstreams.Opening;

/// <summary>
/// The hedged opens of one request. A hedged open begins while another is still under way, so that a hung upstream only delays the request.
/// Each endpoint has its own quota, so a hung endpoint cannot use up another's hedges.
/// </summary>
/// <param name="endpoint">The endpoint whose quota is used.</param>
internal struct Hedges(EndpointUpstreams endpoint)
{
    /// <summary>
    /// An endpoint's maximum of concurrent hedges at this node. If one upstream hangs, hedges finish quickly and few are needed.
    /// If all are slow, more hedges only add load.
    /// </summary>
    public const int MaxPerEndpoint = 32;

    /// <summary>
    /// The longest wait before a proxy destination is also tried through another upstream. It is short, because an agent whose firewall drops
    /// that destination's packets stays in rotation, and delays every such client this long.
    /// </summary>
    private static readonly TimeSpan DestinationDelay = TimeSpan.FromSeconds(1);

    private int _taken;

    /// <summary>How long an open runs before it is hedged, if each upstream has <paramref name="share"/> of the time-out.</summary>
    public static TimeSpan Delay(TimeSpan share, bool goesToDestination) => goesToDestination && DestinationDelay < share ? DestinationDelay : share;

    /// <summary>Takes one of the endpoint's hedges; false if it has none left.</summary>
    public bool TryTake()
    {
        _taken++;
        if (endpoint.CountHedges(1) <= MaxPerEndpoint)
            return true;
        ReturnOne();
        return false;
    }

    /// <summary>Releases the hedge just taken, when no upstream is left for it.</summary>
    public void ReturnOne()
    {
        _taken--;
        endpoint.CountHedges(-1);
    }

    /// <summary>Releases all hedges once the request's opens have finished.</summary>
    public void ReturnAll()
    {
        if (_taken > 0)
            endpoint.CountHedges(-_taken);
        _taken = 0;
    }
}

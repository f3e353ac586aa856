namespace Pico.Server.Upstreams;

/// <summary>
/// The hedged opens of one request. A hedged open begins while another is still under way, so that a hung upstream only delays the request.
/// Each endpoint has a number of its own, so that the clients of one that hangs take none from another.
/// </summary>
/// <param name="endpoint">Whose hedges they are.</param>
internal struct Hedges(EndpointUpstreams endpoint)
{
    /// <summary>
    /// How many an endpoint may have at this node. If one upstream hangs, hedges finish quickly and few are needed. If all are slow, more hedges
    /// only add load.
    /// </summary>
    public const int MaxPerEndpoint = 32;

    /// <summary>An agent whose firewall drops the packets to a destination is never ejected. So each client that meets it pays this wait.</summary>
    private static readonly TimeSpan DestinationDelay = TimeSpan.FromSeconds(1);

    private int _taken;

    /// <summary>How long an open has to itself, if each upstream has <paramref name="share"/> of the time-out.</summary>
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

    /// <summary>Returns the one that was just taken, because no upstream is left for it.</summary>
    public void ReturnOne()
    {
        _taken--;
        endpoint.CountHedges(-1);
    }

    /// <summary>Returns all: the request's opens are over.</summary>
    public void ReturnAll()
    {
        if (_taken > 0)
            endpoint.CountHedges(-_taken);
        _taken = 0;
    }
}

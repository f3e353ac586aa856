using Pico.Server.Proxy;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Server.Hosting;

/// <summary>What would break if this node stopped now: TCP connections, WebSockets and running requests, relayed ones included.</summary>
internal sealed class Sessions(RawConnections raw, ClientConnections connections, ServerMetrics metrics)
{
    private int _abandoned;

    /// <summary>How many are open.</summary>
    public int Count => raw.Count + (int)metrics.InFlight;

    /// <summary>How many the drain has closed because they were idle.</summary>
    public int ClosedIdle => raw.ClosedIdle + connections.ClosedIdle;

    /// <summary>How many the drain has closed although they were in use.</summary>
    public int ClosedInUse => raw.ClosedInUse + connections.ClosedInUse + _abandoned;

    /// <summary>The drain gives up, so all that are open now will be cut.</summary>
    public void RecordAbandoned() => _abandoned = Count;

    /// <summary>One look of a lingering node: closes what has been idle for <paramref name="limit"/>.</summary>
    public void CloseIdle(TimeSpan now, TimeSpan limit, TimeSpan spread)
    {
        raw.CloseIdle(now, limit, spread);
        connections.CloseIdle(now, limit);
    }
}

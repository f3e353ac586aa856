using Pico.Server.Proxy;
using Pico.Server.Relays;
using Pico.Server.Relays.Legs;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Server.Hosting;

/// <summary>The work that would break if this node stopped now: TCP connections, WebSockets and running requests, relayed ones included.</summary>
internal sealed class LingeringConnections(RawConnections raw, ClientConnections connections, ServerMetrics metrics, CarriedLegs legs, CutHandover cuts)
{
    // Keeps a connection from counting twice, in CutLong and in RecordAbandoned.
    private readonly Lock _counting = new();
    private int? _abandoned;

    /// <summary>Reports this node's cut connections to another node.</summary>
    public CutHandover Cuts => cuts;

    /// <summary>The number of open connections and requests.</summary>
    public int Count => raw.Count + (int)metrics.InFlight;

    /// <summary>How many the drain has closed because they were idle.</summary>
    public int ClosedIdle => raw.ClosedIdle + connections.ClosedIdle;

    /// <summary>How many the drain has closed although they were in use.</summary>
    public int ClosedInUse => raw.ClosedInUse + connections.ClosedInUse + (_abandoned ?? 0);

    /// <inheritdoc cref="CarriedLegs.HandOverAsync"/>
    public Task HandOverAsync(bool isAlone, Task agentsTold) => legs.HandOverAsync(isAlone, agentsTold);

    /// <summary>Counts everything still open as cut, when the drain gives up.</summary>
    public void RecordAbandoned()
    {
        lock (_counting)
        {
            var cut = connections.CountCut(); // read before Count, because cut connections are about to end
            _abandoned = Math.Max(0, Count - cut);
        }
    }

    /// <summary>As <see cref="ClientConnections.CutLong"/>. It does nothing once the drain has given up.</summary>
    public int CutLong()
    {
        lock (_counting)
            return _abandoned is null ? connections.CutLong() : 0;
    }

    /// <summary>Closes connections that have been idle for <paramref name="limit"/>. A lingering node calls this periodically.</summary>
    public void CloseIdle(TimeSpan now, TimeSpan limit, TimeSpan spread)
    {
        raw.CloseIdle(now, limit, spread);
        connections.CloseIdle(now, limit);
    }
}

using Pico.Server.Proxy;
using Pico.Server.Relays;
using Pico.Server.Relays.Legs;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Server.Hosting;

/// <summary>What would break if this node stopped now: TCP connections, WebSockets and running requests, relayed ones included.</summary>
internal sealed class Sessions(RawConnections raw, ClientConnections connections, ServerMetrics metrics, CarriedLegs legs, CutHandover cuts)
{
    // So that no session counts both as cut and as abandoned.
    private readonly Lock _counting = new();
    private int? _abandoned;

    /// <summary>Tells another node what this one cuts.</summary>
    public CutHandover Cuts => cuts;

    /// <summary>How many are open.</summary>
    public int Count => raw.Count + (int)metrics.InFlight;

    /// <summary>How many the drain has closed because they were idle.</summary>
    public int ClosedIdle => raw.ClosedIdle + connections.ClosedIdle;

    /// <summary>How many the drain has closed although they were in use.</summary>
    public int ClosedInUse => raw.ClosedInUse + connections.ClosedInUse + (_abandoned ?? 0);

    /// <inheritdoc cref="CarriedLegs.HandOver"/>
    public void HandOver(bool isAlone) => legs.HandOver(isAlone);

    /// <summary>The drain gives up, so all that are open now will be cut.</summary>
    public void RecordAbandoned()
    {
        lock (_counting)
        {
            var cut = connections.CountCut(); // first, since these are about to end
            _abandoned = Math.Max(0, Count - cut);
        }
    }

    /// <summary>As <see cref="ClientConnections.CutLong"/>. It does nothing once the drain has given up.</summary>
    public int CutLong()
    {
        lock (_counting)
            return _abandoned is null ? connections.CutLong() : 0;
    }

    /// <summary>One look of a lingering node: closes what has been idle for <paramref name="limit"/>.</summary>
    public void CloseIdle(TimeSpan now, TimeSpan limit, TimeSpan spread)
    {
        raw.CloseIdle(now, limit, spread);
        connections.CloseIdle(now, limit);
    }
}

namespace Pico.Tunnel;

/// <summary>Shutdown limits for an endpoint's only agent and a cluster's only node. They keep the downtime of a restart short.</summary>
public static class DrainTimes
{
    /// <summary>The time that WebSockets, event streams and TCP streams get before they are cut.</summary>
    public static readonly TimeSpan LongStreamGrace = TimeSpan.FromSeconds(3);

    /// <summary>
    /// A draining process accepts requests until it is idle. Under steady load that never happens, and the grace period's end would cut requests.
    /// So if requests keep overlapping, it stops accepting them, provided that each takes less than this time.
    /// </summary>
    public static readonly TimeSpan SlowRequestLimit = TimeSpan.FromSeconds(10);
}

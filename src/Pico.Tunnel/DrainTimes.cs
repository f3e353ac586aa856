namespace Pico.Tunnel;

/// <summary>Shutdown limits for an endpoint's only agent and a cluster's only node. They keep the downtime of a restart short.</summary>
public static class DrainTimes
{
    /// <summary>The time that WebSockets, event streams and TCP streams get before they are cut.</summary>
    public static readonly TimeSpan LongStreamGrace = TimeSpan.FromSeconds(3);

    /// <summary>
    /// If requests keep overlapping but each takes less than this, the process stops accepting new ones.
    /// Otherwise it would never become idle, and the end of the grace period would cut requests.
    /// </summary>
    public static readonly TimeSpan SlowRequestLimit = TimeSpan.FromSeconds(10);
}

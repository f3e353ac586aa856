using Pico.Model;
using Pico.Server.Limits;
using Pico.Server.Limits.Sites;
using Pico.Server.Upstreams;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tunnels;

/// <summary>
/// This server's tunnels by site. At <c>upstream.max-tunnels</c>, a dominating site's idle tunnel makes room for another site's. Thread-safe.
/// </summary>
internal sealed class SiteTunnels
{
    private readonly Lock _lock = new();
    private readonly Dictionary<SiteId, HashSet<TunnelRecord>> _bySite = []; // under _lock
    private readonly int _limit;
    private readonly LimitMetrics _metrics;

    public SiteTunnels(int limit, LimitMetrics metrics)
    {
        (_limit, _metrics) = (limit, metrics);
        metrics.NameHolder(Limit.Tunnels, DescribeLargest);
        metrics.NameHolder(Limit.UpstreamConnections, DescribeLargest);
    }

    /// <summary>True if <paramref name="agent"/> had another tunnel when it opened this one.</summary>
    public static bool IsSpare(TunnelHello agent) => agent.HeldNodes.Count > 0;

    /// <summary>Adds a tunnel that has begun.</summary>
    public void Add(TunnelRecord tunnel)
    {
        lock (_lock)
        {
            if (!_bySite.TryGetValue(tunnel.Site, out var own))
                _bySite[tunnel.Site] = own = [];
            own.Add(tunnel);
        }
    }

    /// <summary>Removes a tunnel, if it is there.</summary>
    public void Remove(TunnelRecord tunnel)
    {
        lock (_lock)
        {
            if (_bySite.TryGetValue(tunnel.Site, out var own) && own.Remove(tunnel) && own.Count == 0)
                _bySite.Remove(tunnel.Site);
        }
    }

    /// <summary>Removes and returns a tunnel that must end for one of <paramref name="newcomer"/>; null if none must.</summary>
    /// <param name="newcomer">The site of the new tunnel.</param>
    /// <param name="isSpare">True if its agent has a tunnel already. It must then take no other agent offline.</param>
    public TunnelRecord? TakeIdle(SiteId newcomer, bool isSpare)
    {
        SiteShare? largest;
        TunnelRecord? idle;
        lock (_lock)
        {
            // If the newcomer's site would dominate afterwards, the two sites would displace each other for ever.
            var wouldDominate = SiteRule.Dominates((_bySite.GetValueOrDefault(newcomer)?.Count ?? 0) + 1, _limit, hasNeighbour: true);
            largest = FindLargest();
            if (wouldDominate || largest is null || !SiteRule.Dominates(largest.Held, _limit, hasNeighbour: largest.Site != newcomer))
                return null;
            idle = _bySite[largest.Site]
                .Where(tunnel => tunnel.Connection.StreamCount == 0 && (!isSpare || IsSpare(tunnel.Connection.Remote)))
                .MaxBy(static tunnel => (IsSpare(tunnel.Connection.Remote), tunnel.Number));
            if (idle is null)
                return null;
            Remove(idle);
        }

        idle.IsDisplaced = true;
        if (_metrics.Count(Limit.Tunnels))
            _metrics.Report(Limit.Tunnels, $"{Describe(largest)}. Its idle tunnels are closed when other sites need room");
        return idle;
    }

    private static string Describe(SiteShare share) => $"{share.Site.Describe()}, with {share.Held} tunnels";

    private string? DescribeLargest() => FindLargest() is { IsWorthNaming: true } largest ? Describe(largest) : null;

    private SiteShare? FindLargest()
    {
        lock (_lock)
        {
            if (_bySite.Count == 0)
                return null;
            var (site, tunnels) = _bySite.MaxBy(static each => each.Value.Count);
            return new(site, tunnels.Count, HasNeighbour: _bySite.Count > 1);
        }
    }
}

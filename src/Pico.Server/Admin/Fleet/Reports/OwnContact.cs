using Pico.Model;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>Finds the sites that this server no longer hears, although it keeps their tunnels. Any thread.</summary>
internal sealed class OwnContact(AgentTunnels tunnels, TimeProvider time)
{
    public AgentContact Report()
    {
        var bySilence = tunnels.All.ToLookup(IsSilent);
        var otherAgents = bySilence[false].Where(static tunnel => tunnel.Token is { Customer.Length: 0, IsOfWorkloadCluster: false })
            .DistinctBy(static tunnel => tunnel.Connection.Remote.Name)
            .Count();
        if (!bySilence.Contains(true))
            return new([], otherAgents);
        var heard = bySilence[false].Select(SiteOf).ToHashSet();
        return new([.. bySilence[true].GroupBy(SiteOf).Where(site => !heard.Contains(site.Key)).Select(Describe)], otherAgents);
    }

    // An idle tunnel is not marked as silent until its ping times out, but the absence of its agent's probes shows sooner.
    private static bool IsSilent(TunnelRecord tunnel) =>
        tunnel.Connection is { IsSilent: true } or { CanWatchWhileIdle: true } && tunnel.Connection.Silence >= BalancerOutage.SilentAfter;

    // Agents on one host have one name by default, and so count once.
    private static SiteId SiteOf(TunnelRecord tunnel) => tunnel.Token switch
    {
        { Customer: { Length: > 0 } customer } => new(SiteId.Customer, customer),
        { IsOfWorkloadCluster: true } token => new(SiteId.Cluster, token.Issuer),
        _ => new(SiteId.Agent, tunnel.Connection.Remote.Name),
    };

    private SilentSite Describe(IGrouping<SiteId, TunnelRecord> site) => new(
        site.Key,
        time.GetUtcNow() - site.Min(static tunnel => tunnel.Connection.Silence),
        [.. site.SelectMany(static tunnel => tunnel.Upstreams, static (_, entry) => entry.Value.EndpointId).Distinct()]);
}

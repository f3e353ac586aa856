using Pico.Model;
using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Tunnels;

namespace Pico.Server.Admin.Api;

/// <summary>Pages of the cluster's agents: the silent ones and those without an open tunnel first, then by name.</summary>
internal sealed class AgentList(AgentTunnels tunnels, TunnelReporter reporter, PeerReports peers)
{
    private const string Sort = "agent";

    /// <summary>The supported query parameters.</summary>
    public static IReadOnlyList<AdminParameter> Parameters { get; } =
        [AdminParameter.Search, AdminParameter.Customer, AdminParameter.Zone, AdminParameter.Endpoint, AdminParameter.Limit, AdminParameter.Continue];

    /// <summary>Queries the other nodes, and returns a function that builds the page.</summary>
    public async ValueTask<Func<AdminAnswer>> PrepareAsync(AdminQuery query, CancellationToken cancellationToken)
    {
        var endpointId = query.Text(AdminParameter.Endpoint);
        var others = await peers.TunnelsAsync(endpointId, cancellationToken);
        return () => AdminAnswer.Of(List(query, endpointId, others));
    }

    /// <summary>Queries the other nodes, and returns a function that lists the Kubernetes clusters that serve an endpoint.</summary>
    public async Task<Func<IReadOnlyList<ServingCluster>>> PrepareClustersAsync(string endpointId, CancellationToken cancellationToken)
    {
        var others = await peers.TunnelsAsync(endpointId, cancellationToken);
        return () => ServingCluster.Of(AllTunnels(endpointId, others));
    }

    private static AgentStatus Describe(IEnumerable<TunnelStatus> tunnels)
    {
        var (newest, fullest) = (tunnels.MinBy(static tunnel => tunnel.AgeSeconds)!, tunnels.MaxBy(static tunnel => tunnel.EndpointCount)!);
        return new AgentStatus
        {
            Id = newest.AgentId,
            Name = newest.AgentName,
            Customer = newest.Customer,
            Cluster = newest.Cluster,
            Namespace = newest.Namespace,
            State = tunnels.Select(static tunnel => tunnel.State).MinBy(static state => state switch { "open" => 0, "resuming" => 1, _ => 2 })!,
            SilentSince = tunnels.All(static tunnel => tunnel.SilentSince is not null) ? tunnels.Max(static tunnel => tunnel.SilentSince) : null,
            Software = newest.Software,
            Outdated = AgentVersions.Explain(AgentVersions.Of(newest.Software)),
            Zone = newest.Zone,
            Address = AgentHistory.HostOf(newest.Address),
            AgeSeconds = tunnels.Max(static tunnel => tunnel.AgeSeconds),
            RoundTripMilliseconds = tunnels.Min(static tunnel => tunnel.RoundTripMilliseconds),
            TokenSubject = newest.TokenSubject,
            TokenExpiresAt = newest.TokenExpiresAt,
            EndpointCount = fullest.EndpointCount,
            Endpoints = fullest.Endpoints,
            Tunnels = [.. tunnels.OrderBy(static tunnel => tunnel.Node, StringComparer.Ordinal).ThenBy(static tunnel => tunnel.Number)],
        };
    }

    private static bool IsFrom(AgentStatus agent, string search) =>
        agent is { Cluster: { } cluster, Namespace: { } @namespace } && new AgentOrigin(cluster, @namespace).Matches(search);

    private static bool HasDialled(AgentStatus agent, string search) =>
        agent.Tunnels.Any(tunnel => TunnelList.SelectsHost(search, tunnel.Host, tunnel.ServerName));

    private static bool Has(AgentStatus agent, string search) => IsFrom(agent, search) || HasDialled(agent, search) || TextSearch.Finds(search,
    [
        agent.Name, agent.Id, agent.Address, agent.Software, agent.TokenSubject, agent.Customer, .. agent.Endpoints,
        .. agent.Tunnels.Select(static tunnel => tunnel.Host),
    ]);

    private IEnumerable<TunnelStatus> AllTunnels(string? endpointId, Survey<List<TunnelStatus>> others) =>
        tunnels.All.Where(tunnel => TunnelList.Serves(tunnel, endpointId)).Select(reporter.Describe).Concat(others.Answers.SelectMany(static all => all));

    private StatusPage<AgentStatus> List(AdminQuery query, string? endpointId, Survey<List<TunnelStatus>> others)
    {
        var (search, customer, zone) = (query.Text(AdminParameter.Search), query.Text(AdminParameter.Customer), query.Text(AdminParameter.Zone));
        var after = query.Cursor(Sort, "The continue token is not valid for a list of agents.");

        var (selection, total) = (new PageSelection<AgentStatus>(query.Limit(), after), 0);
        // Agents choose their own IDs, so two customers' agents can share one. Group by customer too.
        foreach (var agent in AllTunnels(endpointId, others).GroupBy(static t => (t.AgentId, t.Customer)).Select(Describe))
        {
            total++;
            var isWanted = (customer is null || customer.Equals(agent.Customer, StringComparison.OrdinalIgnoreCase)) && (zone is null || agent.Zone == zone);
            if (isWanted && (search is null || Has(agent, search)))
                selection.Add(agent is { State: "open", SilentSince: null } ? 0 : 1, PageCursor.NameOf(agent.Name, $"{agent.Id} {agent.Customer}"), agent);
        }

        var (things, next) = selection.Take(Sort);
        return new StatusPage<AgentStatus>(things, total, next?.ToString()) { Matching = selection.Count, Unanswered = others.Unanswered };
    }
}

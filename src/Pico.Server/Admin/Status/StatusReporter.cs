using Pico.Model;
using Pico.Server.Admin.Api;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.Fleet.Reports;

namespace Pico.Server.Admin.Status;

/// <summary>Gathers <see cref="ServerStatus"/>.</summary>
internal sealed class StatusReporter(
    NodeReporter nodes, EndpointList endpoints, TunnelList tunnels, GossipReporter gossip, PortReporter ports, ProblemFinder problems, TimeProvider time)
{
    /// <summary>The status of the cluster, or without <paramref name="cluster"/> of this node, with the endpoints that the query asks for.</summary>
    public ServerStatus Report(AdminQuery query, ClusterView? cluster)
    {
        var (rate, errors) = (0.0, 0.0);
        var unhealthy = new List<EndpointSnapshot>();
        var endpointPage = endpoints.List(query, cluster, endpoint =>
        {
            rate += endpoint.Traffic.RequestsPerSecond;
            errors += endpoint.Traffic.ErrorsPerSecond;
            if (endpoint.State != EndpointState.Healthy)
                unhealthy.Add(endpoint);
        });
        var tunnelPage = tunnels.List(query.Limit());
        var all = nodes.Report();
        var others = cluster?.Others.Answers ?? [];
        return new ServerStatus
        {
            Node = nodes.NodeId,
            At = time.GetUtcNow(),
            Totals = new StatusTotals
            {
                Nodes = all.Count,
                Endpoints = endpointPage.Total,
                EndpointsFailing = Count(EndpointState.Failing) + Count(EndpointState.Unavailable),
                EndpointsUnavailable = Count(EndpointState.Unavailable),
                EndpointsDegraded = Count(EndpointState.Degraded),
                PortsFailed = ports.CountFailed(),
                Tunnels = tunnelPage.Total,
                ClientConnections = (all[0].ClientConnections ?? 0) + others.Sum(static other => other.ClientConnections),
                RequestsInFlight = (all[0].RequestsInFlight ?? 0) + others.Sum(static other => other.RequestsInFlight),
                RequestsPerSecond = Math.Round(rate, 2),
                ErrorsPerSecond = Math.Round(errors, 2),
            },
            Nodes = all,
            Endpoints = endpointPage.Items,
            EndpointsMatching = endpointPage.Matching,
            EndpointsContinue = endpointPage.Continue,
            Tunnels = tunnelPage.Items,
            TunnelsContinue = tunnelPage.Continue,
            Gossip = gossip.Report(),
            Cluster = cluster is null ? null : problems.Summarize(cluster, all, unhealthy),
        };

        int Count(EndpointState state) => unhealthy.Count(endpoint => endpoint.State == state);
    }
}

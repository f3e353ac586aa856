using Microsoft.AspNetCore.Http;
using Pico.Model;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;

namespace Pico.Server.Admin.Api;

/// <summary>The table of contents of the Admin API.</summary>
internal sealed class AdminResources(
    FleetResources fleet, NodeReporter nodes, TunnelList tunnels, PortReporter ports, GossipReporter gossip, OwnReport own, EventLog events)
{
    /// <summary>The path of the events.</summary>
    public const string EventsPath = "/events";

    /// <summary>All resources.</summary>
    public IReadOnlyList<AdminResource> All { get; } =
    [
        .. fleet.All,
        new(
            "/status/nodes", "The cluster's servers, with the responding server first.", typeof(StatusPage<NodeStatus>),
            [AdminParameter.Search, AdminParameter.Zone],
            (_, query) => AdminAnswer.Of(Nodes(nodes, query))),
        new("/status/tunnels", "The agent tunnels on this server, oldest first.", typeof(StatusPage<TunnelStatus>), TunnelList.Parameters,
            (_, query) => AdminAnswer.Of(tunnels.List(query))),
        new(PortReporter.Path, "The server's dedicated endpoint ports, and the agents that serve them.", typeof(PortPage), [],
            (_, _) => AdminAnswer.Of(ports.Report())),
        new("/status/gossip", "The server's gossip state.", typeof(GossipStatus), [],
            (_, _) => gossip.Report() is { } report ? AdminAnswer.Of(report) : AdminAnswer.OfProblem(
                StatusCodes.Status404NotFound, "no_cluster",
                "The server is not part of a cluster: cluster.join is not set, and no other server has joined it.")),
        new(OwnReport.Path, "This server's local state. Other servers query it to build the cluster view.", typeof(NodeReport), [],
            (_, _) => AdminAnswer.OfJson(own.WriteReport())),
        new(OwnReport.ClustersPath, "This server's view of workload clusters. Other servers query it.", typeof(StatusPage<WorkloadClusterReport>), [],
            (_, _) => AdminAnswer.Of(own.ReportClusters())),
        new("/status/codes", "Descriptions of the x-pico-error codes.", typeof(StatusPage<ErrorCode>), [],
            (_, _) => AdminAnswer.Of(new StatusPage<ErrorCode>(ErrorCode.All, ErrorCode.All.Count, Continue: null))),
        new(EventsPath, "Recent events, oldest first. The server keeps the last 1,000.", typeof(EventPage), [AdminParameter.After, AdminParameter.Limit],
            (_, query) => AdminAnswer.Of(query.Text(AdminParameter.After) is { } after ? events.Read(after, query.Limit()) : events.ReadLast(query.Limit()))),
    ];

    /// <summary>Finds the resource of a path, and what stands for the name in it; null if there is none.</summary>
    public AdminResource? Find(string path, out string name)
    {
        foreach (var resource in All)
        {
            if (resource.Matches(path, out name))
                return resource;
        }

        name = "";
        return null;
    }

    private static StatusPage<NodeStatus> Nodes(NodeReporter nodes, AdminQuery query)
    {
        var (search, zone) = (query.Text(AdminParameter.Search), query.Text(AdminParameter.Zone));
        var all = nodes.Report();
        return new StatusPage<NodeStatus>(
            [.. all.Where(n => (search is null || n.Id.Contains(search, StringComparison.OrdinalIgnoreCase)) && (zone is null || n.Zone == zone))], all.Count, Continue: null);
    }
}

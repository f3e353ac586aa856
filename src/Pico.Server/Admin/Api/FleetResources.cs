using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Admin.WorkloadClusters;

namespace Pico.Server.Admin.Api;

/// <summary>The resources of the Admin API that can show the whole cluster.</summary>
internal sealed class FleetResources(
    ClusterViews views, StatusReporter status, EndpointList endpoints, EndpointResource endpoint, CustomerPages customers, WorkloadClusterPages clusters,
    FleetLists lists)
{
    public IReadOnlyList<AdminResource> All { get; } =
    [
        new(
            "/status", "Totals, servers, gossip, and the first page of endpoints and tunnels. With scope=cluster, problems are also listed.",
            typeof(ServerStatus),
            EndpointList.Parameters, views.IfAsked((query, cluster) => AdminAnswer.Of(status.Report(query, cluster)))),
        new(
            "/status/endpoints", "Endpoints with an upstream on any server. With scope=cluster, offline endpoints are also listed.",
            typeof(StatusPage<EndpointStatus>),
            EndpointList.Parameters, views.IfAsked((query, cluster) => AdminAnswer.Of(endpoints.List(query, cluster)))),
        new("/status/endpoints/{id}", "One endpoint, with all of its upstreams and its settings.", typeof(EndpointStatus),
            [AdminParameter.Scope], endpoint.PrepareAsync),
        new("/status/customers", "The cluster's customers. By default, those with problems come first.", typeof(StatusPage<CustomerStatus>),
            CustomerPages.Parameters, views.Always((query, cluster) => AdminAnswer.Of(customers.List(query, cluster)))),
        new("/status/clusters", "The workload clusters. Those with problems come first.", typeof(StatusPage<WorkloadClusterStatus>),
            WorkloadClusterPages.Parameters, views.Always((query, view) => AdminAnswer.Of(clusters.List(query, view)))),
        .. lists.All,
    ];
}

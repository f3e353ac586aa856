using Microsoft.AspNetCore.Http;
using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Status;

namespace Pico.Server.Admin.Api;

/// <summary>The resources of the Admin API that can show the whole cluster.</summary>
internal sealed class FleetResources(
    ClusterViews views, StatusReporter status, EndpointList endpoints, EndpointDetails endpoint, CustomerPages customers, FleetLists lists)
{
    public IReadOnlyList<AdminResource> All { get; } =
    [
        new("/status", "Totals, nodes, the first endpoints and tunnels, gossip; with scope=cluster also what is wrong.", typeof(ServerStatus),
            EndpointList.Parameters, views.IfAsked((_, query, cluster) => AdminAnswer.Of(status.Report(query, cluster)))),
        new("/status/endpoints", "The endpoints that have an upstream at any node; with scope=cluster also offline ones.", typeof(StatusPage<EndpointStatus>),
            EndpointList.Parameters, views.IfAsked((_, query, cluster) => AdminAnswer.Of(endpoints.List(query, cluster)))),
        new("/status/endpoints/{id}", "One endpoint, with all of its upstreams and its settings.", typeof(EndpointStatus),
            [AdminParameter.Scope], views.IfAsked((id, _, cluster) => endpoint.Find(id, cluster) is { } found ? AdminAnswer.Of(found) : Unknown(id, status))),
        new("/status/customers", "The cluster's customers; by default those with trouble first.", typeof(StatusPage<CustomerStatus>),
            CustomerPages.Parameters, views.Always((query, cluster) => AdminAnswer.Of(customers.List(query, cluster)))),
        .. lists.All,
    ];

    private static AdminAnswer Unknown(string id, StatusReporter status) => AdminAnswer.OfProblem(
        StatusCodes.Status404NotFound, "unknown_endpoint",
        $"Nobody listens on an endpoint '{(id.Length <= 100 ? id : id[..100])}', as far as the node {status.NodeId} knows.");
}

using Microsoft.AspNetCore.Http;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Node;

namespace Pico.Server.Admin.Api;

/// <summary>Answers a request for one endpoint's details.</summary>
internal sealed class EndpointResource(ClusterViews views, EndpointDetails details, AgentList agents, NodeIdentity node)
{
    /// <summary>Queries the other nodes if the query has <c>scope=cluster</c>, and returns a function that builds the answer.</summary>
    public async ValueTask<Func<AdminAnswer>> PrepareAsync(string id, AdminQuery query, CancellationToken cancellationToken)
    {
        if (!ClusterViews.IsAsked(query))
            return () => details.Find(id, cluster: null) is { } found ? AdminAnswer.Of(found) : Unknown(id);

        // Both surveys run at once, so that a slow node delays the answer only once.
        var preparingClusters = agents.PrepareClustersAsync(id, cancellationToken);
        var view = await views.PrepareAsync(cancellationToken);
        var clusters = await preparingClusters;
        return () => details.Find(id, view()) is { } found ? AdminAnswer.Of(found with { Clusters = clusters() }) : Unknown(id);
    }

    private AdminAnswer Unknown(string id) => AdminAnswer.OfProblem(
        StatusCodes.Status404NotFound, "unknown_endpoint",
        $"No agent serves endpoint '{(id.Length <= 100 ? id : id[..100])}', according to server {node.Id}.");
}

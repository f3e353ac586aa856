using Pico.Server.Admin.Api;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>Gives the Admin API's resources a <see cref="ClusterView"/>.</summary>
internal sealed class ClusterViews(PeerReports peers, OwnReport own, RouteTable routes, AgentHistory history, TimeProvider time)
{
    /// <summary>True if the query has <c>scope=cluster</c>.</summary>
    public static bool IsAsked(AdminQuery query) => query.Choice(AdminParameter.Scope) == "cluster";

    /// <summary>Queries the other nodes, and returns a function that builds the view.</summary>
    public async Task<Func<ClusterView>> PrepareAsync(CancellationToken cancellationToken)
    {
        var others = await peers.ReportsAsync(cancellationToken);
        return () => new ClusterView(others, own.Facts(), routes, history, time.GetUtcNow());
    }

    /// <summary>Wraps a handler that always needs the cluster's view.</summary>
    public AdminResource.Preparation Always(Func<AdminQuery, ClusterView, AdminAnswer> answer) => async (_, query, cancellationToken) =>
    {
        var view = await PrepareAsync(cancellationToken);
        return () => answer(query, view());
    };

    /// <summary>A view for which no other node is asked. It has the whole cluster's routes, and this node's agents.</summary>
    public ClusterView Alone() => new(new([], []), own.Facts(), routes, history, time.GetUtcNow());

    /// <summary>
    /// Wraps a handler that gets the cluster-wide view only with <c>scope=cluster</c>. Without it, the view is this server's own.
    /// </summary>
    public AdminResource.Preparation IfAsked(Func<AdminQuery, ClusterView?, AdminAnswer> answer) => (name, query, cancellationToken) =>
        IsAsked(query) ? Always(answer)(name, query, cancellationToken) : new(() => answer(query, null));
}

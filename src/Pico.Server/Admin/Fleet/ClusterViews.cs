using Pico.Server.Admin.Api;
using Pico.Server.Auth.Customers;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Fleet;

/// <summary>Gives the Admin API's resources a <see cref="ClusterView"/>.</summary>
internal sealed class ClusterViews(PeerReports peers, OwnReport own, RouteTable routes, CustomerBook customers, AgentHistory history, TimeProvider time)
{
    /// <summary>Wraps a handler that always needs the cluster's view.</summary>
    public AdminResource.Preparation Always(Func<AdminQuery, ClusterView, AdminAnswer> answer) => async (_, query, cancellationToken) =>
    {
        var others = await peers.ReportsAsync(cancellationToken);
        return () => answer(query, new ClusterView(others, own.Facts(), routes, customers.List, history, time.GetUtcNow()));
    };

    /// <summary>A view for which no other node is asked. It has the whole cluster's routes, and this node's agents.</summary>
    public ClusterView Alone() => new(new([], []), own.Facts(), routes, customers.List, history, time.GetUtcNow());

    /// <summary>
    /// Wraps a handler that gets the cluster-wide view only with <c>scope=cluster</c>. Older clients omit that, and do not understand offline endpoints.
    /// </summary>
    public AdminResource.Preparation IfAsked(Func<string, AdminQuery, ClusterView?, AdminAnswer> answer) => (name, query, cancellationToken) =>
        query.Choice(AdminParameter.Scope) == "cluster"
            ? Always((_, cluster) => answer(name, query, cluster))(name, query, cancellationToken)
            : new(() => answer(name, query, null));
}

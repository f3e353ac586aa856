using Pico.Model;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Node;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Api;

/// <summary>Pages of endpoints: filtered, searched, sorted, in one pass over all there are.</summary>
internal sealed class EndpointList(RouteTable routes, EndpointReporter endpoints, NodeIdentity node)
{
    /// <summary>The order of the cluster's view if none is asked for.</summary>
    private const string OfflineFirst = "offline";

    /// <summary>What it takes.</summary>
    public static IReadOnlyList<AdminParameter> Parameters { get; } =
    [
        AdminParameter.Search, AdminParameter.Protocol, AdminParameter.State, AdminParameter.Holder, AdminParameter.Sort, AdminParameter.Limit, AdminParameter.Continue,
        AdminParameter.Scope,
    ];

    /// <summary>
    /// Gives a page of the cluster's view, or without <paramref name="cluster"/> of this node's. <paramref name="onEach"/> sees every endpoint,
    /// whatever the filters say.
    /// </summary>
    public StatusPage<EndpointStatus> List(AdminQuery query, ClusterView? cluster = null, Action<EndpointView>? onEach = null)
    {
        var search = query.Text(AdminParameter.Search);
        var protocol = query.Choice(AdminParameter.Protocol);
        var state = query.Choice(AdminParameter.State);
        var holder = query.Text(AdminParameter.Holder);
        var sort = query.Choice(AdminParameter.Sort) ?? (cluster is null ? "id" : OfflineFirst);
        if (query.TryContinue(out var after) && after.Sort != sort)
            throw new QueryException("The continue token was issued for a different sort order.");
        if (state == "offline" && cluster is null)
            throw new QueryException("state=offline requires scope=cluster.");

        var selection = new PageSelection<EndpointView>(query.Limit(), after);
        var needsLook = onEach is not null || state is not null || sort is not ("id" or OfflineFirst);
        foreach (var endpoint in routes.Endpoints)
            Offer(needsLook ? endpoints.Look(endpoint, cluster) : new EndpointView(endpoint.EndpointId, endpoint, null, default, default));
        foreach (var outage in cluster?.Outages ?? [])
            Offer(endpoints.Look(outage, cluster!));

        var (things, next) = selection.Take(sort);
        var views = things.Select(view => needsLook || view.Endpoint is null ? view : endpoints.Look(view.Endpoint, cluster));
        var total = routes.Count + (cluster?.Outages.Count ?? 0);
        return new StatusPage<EndpointStatus>([.. views.Select(view => endpoints.Describe(view, EndpointReporter.UpstreamsInList))], total, next?.ToString())
        {
            Matching = selection.Count,
            Unanswered = cluster?.Others.Unanswered,
        };

        void Offer(in EndpointView view)
        {
            onEach?.Invoke(view);
            var isWanted = (search is null || view.Id.Contains(search, StringComparison.OrdinalIgnoreCase))
                && (protocol is null || view.Protocol == protocol)
                && (holder is null || IsAt(view, holder))
                && (state is null || IsState(view.State, state));
            if (isWanted)
                selection.Add(FigureOf(view, sort), view.Id, view);
        }
    }

    private static bool IsState(EndpointState state, string wanted) =>
        wanted == AdminParameter.Unhealthy ? state != EndpointState.Healthy : EndpointStates.NameOf(state) == wanted;

    private double FigureOf(in EndpointView view, string sort) => sort switch
    {
        "state" or OfflineFirst when view.Outage is { } outage => (double)EndpointState.Offline + PageSelection.Recency(outage.WasServed ? outage.Since : null),
        "state" => (double)view.State,
        "rate" => view.RequestsPerSecond,
        "errors" => view.ErrorsPerSecond,
        "latency" => endpoints.P99Of(view),
        _ => 0,
    };

    private bool IsAt(in EndpointView endpoint, string holder)
    {
        foreach (var upstream in endpoint.Upstreams)
        {
            if ((upstream.NodeId.Length > 0 ? upstream.NodeId : node.Id) == holder)
                return true;
        }

        return false;
    }
}

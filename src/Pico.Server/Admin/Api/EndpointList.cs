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
    public StatusPage<EndpointStatus> List(AdminQuery query, ClusterView? cluster = null, Action<EndpointSnapshot>? onEach = null)
    {
        var search = query.Text(AdminParameter.Search);
        var protocol = query.Choice(AdminParameter.Protocol);
        var state = query.Choice(AdminParameter.State);
        var holder = query.Text(AdminParameter.Holder);
        var sort = query.Choice(AdminParameter.Sort) ?? (cluster is null ? "id" : OfflineFirst);
        var after = query.Cursor(sort, "The continue token was issued for a different sort order.");
        if (state == "offline" && cluster is null)
            throw new QueryException("state=offline requires scope=cluster.");

        // Without a snapshot of each endpoint, a page in order of ID needs no more memory in a large fleet than in a small one.
        var selection = new PageSelection<(EndpointUpstreams? Endpoint, EndpointSnapshot? Snapshot)>(query.Limit(), after);
        var needsSnapshots = onEach is not null || state is not null || sort is not ("id" or OfflineFirst);
        foreach (var endpoint in routes.Endpoints)
            Offer(endpoint.EndpointId, endpoint, needsSnapshots ? endpoints.Snapshot(endpoint, cluster) : null);
        foreach (var outage in cluster?.Outages ?? [])
            Offer(outage.Id, endpoint: null, endpoints.Snapshot(outage, cluster!));

        var (things, next) = selection.Take(sort);
        var items = things.Select(each => EndpointStatus.Of(each.Snapshot ?? endpoints.Snapshot(each.Endpoint!, cluster), EndpointReporter.UpstreamsInList));
        return new StatusPage<EndpointStatus>([.. items], routes.Count + (cluster?.Outages.Count ?? 0), next?.ToString())
        {
            Matching = selection.Count,
            Unanswered = cluster?.Others.Unanswered,
        };

        void Offer(string id, EndpointUpstreams? endpoint, EndpointSnapshot? snapshot)
        {
            onEach?.Invoke(snapshot!);
            var isWanted = (search is null || id.Contains(search, StringComparison.OrdinalIgnoreCase))
                && (protocol is null || protocol == (snapshot?.Protocol ?? ProtocolNames.Of(endpoint!.Protocol)))
                && (holder is null || IsAt(endpoint, holder))
                && (state is null || IsState(snapshot!.State, state));
            if (isWanted)
                selection.Add(snapshot is null ? 0 : FigureOf(snapshot, sort), id, (endpoint, snapshot));
        }
    }

    private static bool IsState(EndpointState state, string wanted) =>
        wanted == AdminParameter.Unhealthy ? state != EndpointState.Healthy : EndpointStates.NameOf(state) == wanted;

    private static double FigureOf(EndpointSnapshot each, string sort) => sort switch
    {
        "state" or OfflineFirst when each.Outage is { } outage => (double)EndpointState.Offline + PageSelection.Recency(outage.WasServed ? outage.Since : null),
        "state" => (double)each.State,
        "rate" => each.Traffic.RequestsPerSecond,
        "errors" => each.Traffic.ErrorsPerSecond,
        "latency" => each.Traffic.P99Milliseconds ?? 0,
        _ => 0,
    };

    private bool IsAt(EndpointUpstreams? endpoint, string holder)
    {
        foreach (var upstream in endpoint is null ? [] : endpoint.Upstreams)
        {
            if ((upstream.NodeId.Length > 0 ? upstream.NodeId : node.Id) == holder)
                return true;
        }

        return false;
    }
}

using Pico.Server.Admin.Events;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Auth.Catalog;
using Pico.Server.Node;

namespace Pico.Server.Admin.Api;

/// <summary>Lists all nodes' recent events, the newest first. An event that every node reports is listed once.</summary>
internal sealed class EventList(EventLog events, PeerReports peers, EndpointCatalog catalog, NodeIdentity node)
{
    /// <summary>Different nodes' reports of the same event within this time count as duplicates.</summary>
    private static readonly TimeSpan Echo = TimeSpan.FromSeconds(5);

    /// <summary>The supported query parameters.</summary>
    public static IReadOnlyList<AdminParameter> Parameters { get; } =
        [AdminParameter.Search, AdminParameter.Customer, AdminParameter.Endpoint, AdminParameter.Level, AdminParameter.Limit];

    /// <summary>Queries the other nodes, and returns a function that builds the list.</summary>
    public async ValueTask<Func<AdminAnswer>> PrepareAsync(AdminQuery query, CancellationToken cancellationToken)
    {
        var (search, customer, limit) = (query.Text(AdminParameter.Search), query.Text(AdminParameter.Customer), query.Limit());
        var level = query.Choice(AdminParameter.Level) is { } word ? Enum.Parse<EventLevel>(word, ignoreCase: true) : EventLevel.Info;
        var endpoint = query.Text(AdminParameter.Endpoint);
        var isFiltered = (search ?? customer ?? endpoint) is not null || level != EventLevel.Info;
        var depth = isFiltered ? EventLog.Capacity : limit;
        var others = await peers.EventsAsync(depth, cancellationToken);
        return () =>
        {
            var own = events.ReadLast(depth).Items.Select(each => each with { Node = node.Id });
            var all = WithoutEchoes(own.Concat(others.Answers.SelectMany(static list => list)));
            var wanted = all.Where(each => each.Level >= level)
                .Where(each => search is null || Has(each, search))
                .Where(each => customer is null || IsOf(each, customer))
                .Where(each => endpoint is null || Concerns(each, endpoint));
            return AdminAnswer.Of(new StatusPage<ServerEvent>([.. wanted.Take(limit)], all.Count, Continue: null) { Unanswered = others.Unanswered });
        };
    }

    /// <summary>
    /// Returns several nodes' events without duplicates, the newest first.
    /// Keeps the first report of a node or endpoint event, and the last of a repeated refusal.
    /// </summary>
    public static List<ServerEvent> WithoutEchoes(IEnumerable<ServerEvent> events)
    {
        var (kept, last) = (new List<ServerEvent>(), new Dictionary<(EventKind, string), ServerEvent>());
        foreach (var each in events.OrderBy(static each => each.At))
        {
            // An endpoint has many upstreams, which only the messages tell apart.
            var key = (each.Kind, IsOfUpstream(each.Kind) ? each.Message : each.Subject);
            var isEcho = last.TryGetValue(key, out var first) && first.Node != each.Node && each.At - first.At < Echo;
            if (isEcho && IsNoticedByAll(each.Kind))
                continue;
            if (IsKnownAlready(each, last))
                continue;
            last[key] = each;
            kept.Add(each);
        }

        kept.Reverse();
        var refusals = new HashSet<(string, string?, string)>();
        return kept.FindAll(each => each.Kind != EventKind.AgentRefused || refusals.Add((each.Subject, each.Customer, each.Message)));
    }

    // True if a different node already reported this event. A starting node reports every existing node, drain and endpoint as new.
    private static bool IsKnownAlready(ServerEvent each, Dictionary<(EventKind, string), ServerEvent> last)
    {
        EventKind[]? ends = each.Kind switch
        {
            EventKind.NodeJoined or EventKind.NodeDraining => [EventKind.NodeLeft, EventKind.NodeFailed],
            EventKind.EndpointAppeared => [EventKind.EndpointDisappeared],
            _ => null,
        };
        if (ends is null || !last.TryGetValue((each.Kind, each.Subject), out var came))
            return false;
        var hasEnded = Array.Exists(ends, kind => last.TryGetValue((kind, each.Subject), out var went) && went.At >= came.At);
        return came.Node != each.Node && !hasEnded;
    }

    private static bool IsOfUpstream(EventKind kind) => kind is EventKind.UpstreamEjected or EventKind.UpstreamRecovered;

    private static bool IsOfEndpoint(EventKind kind) => kind is EventKind.EndpointAppeared or EventKind.EndpointDisappeared || IsOfUpstream(kind);

    private static bool IsNoticedByAll(EventKind kind) => IsOfEndpoint(kind)
        || kind is EventKind.NodeJoined or EventKind.NodeDraining or EventKind.NodeLeft or EventKind.NodeFailed;

    private static bool Has(ServerEvent each, string search) =>
        each.Subject.Contains(search, StringComparison.OrdinalIgnoreCase) || each.Message.Contains(search, StringComparison.OrdinalIgnoreCase);

    private static bool Concerns(ServerEvent each, string endpointId) => IsOfEndpoint(each.Kind)
        ? each.Subject.Equals(endpointId, StringComparison.OrdinalIgnoreCase)
        : each.Endpoints?.Contains(endpointId, StringComparer.OrdinalIgnoreCase) == true;

    private bool IsOf(ServerEvent each, string customer)
    {
        var owner = IsOfEndpoint(each.Kind) ? catalog.Find(each.Subject).Customer : each.Customer;
        return customer.Equals(owner, StringComparison.OrdinalIgnoreCase);
    }
}

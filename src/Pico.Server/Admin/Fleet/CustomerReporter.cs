using Pico.Model;
using Pico.Options.Customers;
using Pico.Server.Admin.Api;
using Pico.Server.Admin.Status;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Fleet;

/// <summary>Tells of customers. The routes decide who is offline, so a node that does not answer makes nobody seem so.</summary>
internal sealed class CustomerReporter(RouteTable routes, EndpointReporter endpoints)
{
    private const string Sort = "customer";

    /// <summary>What the list takes.</summary>
    public static IReadOnlyList<AdminParameter> Parameters { get; } =
        [AdminParameter.Search, AdminParameter.Customer, AdminParameter.CustomerState, AdminParameter.Limit, AdminParameter.Continue];

    /// <summary>Gives a page: offline customers first, the latest loss at the top, then degraded ones, then the others by name.</summary>
    public StatusPage<CustomerStatus> List(AdminQuery query, ClusterView cluster)
    {
        var (search, name, state) = (query.Text(AdminParameter.Search), query.Text(AdminParameter.Customer), query.Choice(AdminParameter.CustomerState));
        if (query.TryContinue(out var after) && after.Sort != Sort)
            throw new QueryException("continue does not belong to a page of customers.");

        var selection = new PageSelection<CustomerStatus>(query.Limit(), after);
        foreach (var record in cluster.Customers.All.Where(record => name is null || record.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))
        {
            var customer = Describe(record, cluster);
            var hasState = state is null || customer.State == state || (state == AdminParameter.Unhealthy && HasTrouble(customer));
            if (hasState && (search is null || Has(customer, search)))
                selection.Add(RankOf(customer), customer.Name, customer);
        }

        var (things, next) = selection.Take(Sort);
        return new StatusPage<CustomerStatus>(things, cluster.Customers.All.Count, next?.ToString()) { Unanswered = cluster.Others.Unanswered };
    }

    /// <summary>True if the customer is offline or degraded.</summary>
    public static bool HasTrouble(CustomerStatus customer) => customer.State is CustomerStates.Offline or CustomerStates.Degraded;

    /// <summary>Everything about a customer.</summary>
    public CustomerStatus Describe(CustomerRecord record, ClusterView cluster)
    {
        var presence = cluster.PresenceOf(record.Name);
        var views = record.Endpoints.Select(entry => Look(entry.Id, cluster)).ToList();
        var permitted = record.Endpoints.Zip(views, (entry, view) => Describe(entry, view, presence)).ToList();
        var problems = cluster.Customers.ProblemsOf(record).ToList();
        var isServed = views.Count > 0 ? views.Exists(static view => view.Endpoint is not null) : presence.Agents.Count > 0;
        var (state, reason) = record.IsSuspended ? (CustomerStates.Suspended, null)
            : !isServed ? (CustomerStates.Offline, WhyOffline(presence, views, problems))
            : WhyDegraded(permitted, problems) is { } trouble ? (CustomerStates.Degraded, trouble)
            : (CustomerStates.Connected, null);
        var lastsForEver = record.Credentials.Any(static credential => credential.Expires is null);
        return new CustomerStatus
        {
            Name = record.Name,
            State = state,
            Reason = reason,
            Since = presence.Agents is [var oldest, ..] ? oldest.ConnectedAt : isServed ? null : LostAt(views) ?? presence.LastSeen?.At,
            ExpiresAt = lastsForEver ? null : record.Credentials.Max(static credential => credential.Expires),
            RequestsPerSecond = Math.Round(views.Sum(static view => view.RequestsPerSecond), 2),
            ErrorsPerSecond = Math.Round(views.Sum(static view => view.ErrorsPerSecond), 2),
            Endpoints = permitted,
            Agents = presence.Agents,
            LastSeen = presence.LastSeen,
            LastRefusal = presence.LastRefusal,
            Problems = problems,
        };
    }

    private static double RankOf(CustomerStatus customer) => customer.State switch
    {
        CustomerStates.Offline => 2 + PageSelection.Recency(customer.Since ?? customer.LastRefusal?.At),
        CustomerStates.Degraded => 1,
        _ => 0,
    };

    private static bool Has(CustomerStatus customer, string search) => customer.Agents.SelectMany(static agent => new[] { agent.Name, agent.Address })
        .Concat(customer.Endpoints.Select(static endpoint => endpoint.Id))
        .Append(customer.Name)
        .Any(text => text.Contains(search, StringComparison.OrdinalIgnoreCase));

    private static DateTimeOffset? LostAt(List<EndpointView> views) => LastLoss(views)?.Since;

    private static Outage? LastLoss(List<EndpointView> views) =>
        views.Select(static view => view.Outage).Where(static outage => outage is { WasServed: true }).MaxBy(static outage => outage!.Since);

    private static string WhyOffline(CustomerPresence presence, List<EndpointView> views, List<string> problems)
    {
        var lostAt = LostAt(views);
        // A tunnel that ended long before, because it moved, is no cause.
        var departure = presence.LastSeen?.At < lostAt - Outage.Slack ? null : presence.LastSeen;
        if (presence.LastRefusal is { } refusal && !(refusal.At < (lostAt ?? departure?.At)))
            return refusal.Reason;
        if (presence.Agents.Count > 0)
            return "Its agent is connected, but has registered none of its endpoints.";
        return departure?.Reason ?? LastLoss(views)?.Explain() ?? ProblemOf(problems) ?? Outage.NeverSeen;
    }

    private static string? WhyDegraded(List<PermittedEndpoint> permitted, List<string> problems) =>
        permitted.MaxBy(static endpoint => endpoint.State) is { State: not EndpointState.Healthy } worst
            ? $"{worst.Id} is {EndpointStates.NameOf(worst.State)}{(worst.Reason is null ? "." : $": {worst.Reason}")}"
            : ProblemOf(problems);

    private static string? WhyWithoutError(EndpointView view) => view.Endpoint is null ? null : "tunnels to it are left out";

    private static string? ProblemOf(List<string> problems) => problems is [var first, ..] ? $"Its record is wrong: {first}." : null;

    private EndpointView Look(string endpointId, ClusterView cluster) => routes.TryGet(endpointId, out var endpoint) ? endpoints.Look(endpoint, cluster)
        : cluster.OutageOf(endpointId) is { } outage ? endpoints.Look(outage, cluster)
        : endpoints.Look(endpointId, traffic: null);

    private PermittedEndpoint Describe(CustomerEndpoint entry, EndpointView view, CustomerPresence presence)
    {
        var protocol = view.Protocol.Length > 0 ? view.Protocol : entry.Protocol?.ToLowerInvariant() ?? "";
        if (view is { State: EndpointState.Offline, Outage: { WasServed: false, LastRefusal: null } } && presence.Agents.Count > 0)
            return new PermittedEndpoint(entry.Id, protocol, entry.IsPublic, view.State, "The connected agent has not registered it.");
        // Figures fade when clients give up. A service that failed stays so until it accepts a connection.
        if (view.State < EndpointState.Failing && presence.ServiceErrorOf(entry.Id) is { } error)
            return new PermittedEndpoint(entry.Id, protocol, entry.IsPublic, EndpointState.Failing, error);
        var reason = view.State == EndpointState.Healthy ? null : endpoints.Describe(view, mostUpstreams: 0).Reason ?? WhyWithoutError(view);
        return new PermittedEndpoint(entry.Id, protocol, entry.IsPublic, view.State, reason);
    }
}

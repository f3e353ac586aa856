using Pico.Model;
using Pico.Server.Admin.Api;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;

namespace Pico.Server.Admin.Customers;

/// <summary>Pages of the cluster's customers: filtered, searched and sorted.</summary>
internal sealed class CustomerPages(CustomerReporter customers)
{
    /// <summary>
    /// The name that page cursors use for sorting by state. It must not change, because a server of another version may serve a client's next page.
    /// </summary>
    private const string ByState = "customer";

    private static readonly HashSet<string> ProblemCodes = [.. FindingTable.OfCustomers.Where(static kind => kind.IsProblem).Select(static kind => kind.Code)];

    /// <summary>The supported query parameters.</summary>
    public static IReadOnlyList<AdminParameter> Parameters { get; } =
    [
        AdminParameter.Search, AdminParameter.Customer, AdminParameter.CustomerState, AdminParameter.Cause, AdminParameter.CustomerSort,
        AdminParameter.Selector, AdminParameter.Limit, AdminParameter.Continue,
    ];

    public StatusPage<CustomerStatus> List(AdminQuery query, ClusterView cluster)
    {
        var (search, name) = (query.Text(AdminParameter.Search), query.Text(AdminParameter.Customer));
        var (state, cause) = (query.Choice(AdminParameter.CustomerState), query.Choice(AdminParameter.Cause));
        var labels = new LabelFilter(query.Text(AdminParameter.Selector));
        var sort = query.Choice(AdminParameter.CustomerSort) is { } asked and not "state" ? asked : ByState;
        var after = query.Cursor(sort, "The continue token is not valid for a list of customers in this sort order.");

        var selection = new PageSelection<CustomerStatus>(query.Limit(), after);
        var named = cluster.Catalog.Customers.All.Where(record => name is null || record.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
        foreach (var record in named.Where(record => labels.Matches(record.Labels)))
        {
            var customer = customers.Describe(record, cluster);
            if (!HasState(customer, state) || !HasCause(customer, cause) || !HasText(customer, search))
                continue;
            selection.Add(FigureOf(customer, sort), customer.Name, customer);
        }

        var (things, next) = selection.Take(sort);
        return new(things, cluster.Catalog.Customers.All.Count, next?.ToString()) { Matching = selection.Count, Unanswered = cluster.Others.Unanswered };
    }

    private static bool HasState(CustomerStatus customer, string? state) =>
        state is null || customer.State == state || (state == AdminParameter.Unhealthy && customer.State is "offline" or "degraded");

    private static bool HasCause(CustomerStatus customer, string? cause) => cause is null || customer.Cause == cause
        || customer.Endpoints.Any(endpoint => endpoint.Cause == cause) || customer.Warnings.Any(warning => warning.Cause == cause);

    private static bool HasText(CustomerStatus customer, string? search) => search is null || TextSearch.Finds(search,
    [
        customer.Name,
        .. customer.Endpoints.Select(static endpoint => endpoint.Id),
        .. customer.Agents.SelectMany(static agent => new[] { agent.Name, agent.Address, agent.Software }),
        .. customer is { Agents: [], LastSeen: { } last } ? new[] { last.Agent, last.Address, last.Software } : [],
    ]);

    // The sort key. Higher values come first, and ties are sorted by name.
    private static double FigureOf(CustomerStatus customer, string sort) => sort switch
    {
        "name" => 0,
        "since" => PageSelection.Recency(customer.Since),
        "traffic" => (double)customer.BytesReceived + customer.BytesSent,
        "version" => OldestVersionOf(customer) is { } version ? -((version.Major * 1e8) + (version.Minor * 1e4) + version.Build) : double.MinValue,
        _ => RankOf(customer),
    };

    // Returns the oldest version among the connected agents or, without any, the version of the last agent seen.
    private static Version? OldestVersionOf(CustomerStatus customer) =>
        customer.Agents.Count > 0 ? customer.Agents.Min(static agent => AgentVersions.Of(agent.Software)) : AgentVersions.Of(customer.LastSeen?.Software ?? "");

    private static double RankOf(CustomerStatus customer) => customer.State switch
    {
        "offline" => 2 + PageSelection.Recency(customer.Since ?? customer.LastRefusal?.At),
        "degraded" => 1,
        _ when customer.Cause == FindingTable.CodeOf(HealthCause.StillConnected) => 0.75,
        _ when customer.Warnings.Any(static warning => ProblemCodes.Contains(warning.Cause)) => 0.5,
        _ => 0,
    };
}

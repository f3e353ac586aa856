using System.Globalization;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Auth;
using Pico.Server.Auth.Catalog;
using Pico.Server.Node;
using Pico.Server.Proxy.Access;
using Pico.Server.Relays;

namespace Pico.Server.Admin.Api;

/// <summary>
/// Lists open connections in pages, the oldest first. For a cluster query, each node filters its own connections and returns one page after the same cursor.
/// So a query transfers at most one page per node, however many connections there are.
/// </summary>
internal sealed class ConnectionList(OpenConnections open, PeerReports peers, EndpointCatalog catalog, NodeIdentity node)
{
    public const string Path = "/status/connections";

    private const string Sort = "opened";

    /// <summary>The supported query parameters.</summary>
    public static IReadOnlyList<AdminParameter> Parameters { get; } = [AdminParameter.Scope, .. OfEachNode];

    private static AdminParameter[] OfEachNode =>
        [AdminParameter.Subject, AdminParameter.Endpoint, AdminParameter.Customer, AdminParameter.Search, AdminParameter.Limit, AdminParameter.Continue];

    /// <summary>Queries the other nodes if the scope is the cluster, and returns a function that builds the page.</summary>
    public async ValueTask<Func<AdminAnswer>> PrepareAsync(AdminQuery query, CancellationToken cancellationToken)
    {
        var limit = query.Limit();
        var after = query.Cursor(Sort, "The continue token is not valid for a list of connections.");
        if (query.Choice(AdminParameter.Scope) != "cluster")
            return () => AdminAnswer.Of(ListOwn(query, limit, after));

        var question = string.Join('&', OfEachNode.Select(parameter => $"{parameter.Name}={Uri.EscapeDataString(query.Text(parameter) ?? "")}"));
        var others = await peers.ConnectionsAsync($"{Path}?{question}", cancellationToken);
        return () => AdminAnswer.Of(Merge([ListOwn(query, limit, after), .. others.Answers], limit) with { Unanswered = others.Unanswered });
    }

    private static StatusPage<ConnectionStatus> Merge(StatusPage<ConnectionStatus>[] pages, int limit)
    {
        var selection = new PageSelection<ConnectionStatus>(limit, after: null);
        foreach (var connection in pages.SelectMany(static page => page.Items))
        {
            var place = PlaceOf(connection.OpenedAt, connection.Node, connection.Number);
            selection.Add(place.Figure, place.Name, connection);
        }

        var (items, next) = selection.Take(Sort);
        // One node can fill the merged page alone and still have more connections, so return a cursor if any node did.
        if (items is [.., var last] && pages.Any(static page => page.Continue is not null))
            next ??= PlaceOf(last.OpenedAt, last.Node, last.Number);
        return new(items, pages.Sum(static page => page.Total), next?.ToString()) { Matching = pages.Sum(static page => page.Matching) };
    }

    private static PageCursor PlaceOf(DateTimeOffset openedAt, string nodeId, long number) =>
        new(Sort, -openedAt.ToUnixTimeMilliseconds(), string.Create(CultureInfo.InvariantCulture, $"{nodeId} {number:d19}"));

    // Returns the full subject where possible. Logs show a truncated form, and revoking that form would revoke every subject with that prefix.
    private static string SubjectOf(VerifiedToken? token) => token switch
    {
        null => "",
        { Subject: [.., '…'], Names: [{ Length: <= AdminQuery.MaxValue } whole, ..] } => whole,
        _ => token.Subject,
    };

    private static bool Has(in TcpCaller caller, string search) =>
        SubjectOf(caller.Token).Contains(search, StringComparison.OrdinalIgnoreCase)
        || caller.Destination?.Contains(search, StringComparison.OrdinalIgnoreCase) == true
        || caller.Address?.ToString().Contains(search, StringComparison.OrdinalIgnoreCase) == true;

    private StatusPage<ConnectionStatus> ListOwn(AdminQuery query, int limit, PageCursor? after)
    {
        var (subject, search) = (query.Text(AdminParameter.Subject), query.Text(AdminParameter.Search));
        var (endpoint, customer) = (query.Text(AdminParameter.Endpoint), query.Text(AdminParameter.Customer));
        var (selection, total, matching) = (new PageSelection<OpenConnection>(limit, after), 0, 0);
        foreach (var connection in open.All)
        {
            total++;
            var isWanted = (subject is null || connection.Caller.Token?.Names.Contains(subject) == true)
                && (endpoint is null || endpoint.Equals(connection.EndpointId, StringComparison.OrdinalIgnoreCase))
                && (customer is null || customer.Equals(CustomerOf(connection), StringComparison.OrdinalIgnoreCase))
                && (search is null || Has(connection.Caller, search));
            if (!isWanted)
                continue;
            matching++;
            var place = PlaceOf(connection.OpenedAt, node.Id, connection.Number);
            selection.Add(place.Figure, place.Name, connection);
        }

        var (things, next) = selection.Take(Sort);
        return new([.. things.Select(Describe)], total, next?.ToString()) { Matching = matching };
    }

    private string? CustomerOf(OpenConnection connection) => catalog.Find(connection.EndpointId).Customer;

    private ConnectionStatus Describe(OpenConnection connection)
    {
        var (caller, bytes) = (connection.Caller, connection.ReadBytes());
        return new ConnectionStatus
        {
            Node = node.Id,
            Number = connection.Number,
            Entrance = caller.Entrance switch
            {
                TcpEntrance.ClientProxy => "door",
                TcpEntrance.Forward => "forward",
                TcpEntrance.Passthrough => "passthrough",
                _ => "port",
            },
            Client = caller.Address is { IsIPv4MappedToIPv6: true } mapped ? mapped.MapToIPv4().ToString() : caller.Address?.ToString() ?? "",
            Subject = SubjectOf(caller.Token),
            TokenFingerprint = caller.Token?.Fingerprint,
            Endpoint = connection.EndpointId,
            Customer = CustomerOf(connection),
            Destination = caller.Destination,
            Session = connection.Session == 0 ? null : $"{connection.Session:x16}",
            OpenedAt = connection.OpenedAt,
            BytesIn = bytes.In,
            BytesOut = bytes.Out,
        };
    }
}

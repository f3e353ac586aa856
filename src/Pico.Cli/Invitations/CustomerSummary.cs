using Pico.Agent.Endpoints;
using Pico.Core;
using Pico.Model.Customers;

namespace Pico.Cli.Invitations;

/// <summary>Describes the access that a record grants, for the person about to apply it.</summary>
internal static class CustomerSummary
{
    private const int FirstUnprivilegedPort = 1024;

    /// <summary>One line for each entry: its Service, and who reaches it without a token.</summary>
    public static IEnumerable<string> OfEntries(CustomerDraft draft, Customer customer) =>
        customer.Endpoints.Select(entry => $"{entry.Id} {DescribeService(draft, entry)}{DescribeProxyPort(entry, customer.Clients.Count > 0)}");

    /// <summary>
    /// Returns lines that say which pods may use the customer's endpoints, and which annotation those pods need.
    /// Returns no lines if the record lists no clients.
    /// </summary>
    /// <param name="customer">The record.</param>
    /// <param name="named">The endpoints given on the command line, with full IDs. They supply the example annotation.</param>
    public static IEnumerable<string> OfClients(Customer customer, IReadOnlyList<EndpointSpec> named)
    {
        if (customer.Clients.Count == 0)
            yield break;
        var clients = customer.Clients.Select(item => item is [.., '*'] ? $"every pod in namespace {item[..^2]}" : $"pods with the ServiceAccount {item}");
        yield return $"These clients can use the customer's endpoints: {string.Join(", ", clients)}.";
        if (customer.Endpoints.Count == 0)
            yield break;
        var example = named.FirstOrDefault(endpoint => endpoint.Service is { MayLackTcp: false, Port: >= FirstUnprivilegedPort });
        var forward = example is { Service: { } service } ? $"{service.Port}={example.Id}" : $"PORT={customer.Endpoints[0].Id}";
        yield return $"These pods need the annotation pico.dev/forward: {forward}";
        yield return "Workers that serve all customers use pico.dev/forward: 15432=* instead (docs/many-customers.md#use-shared-workers).";
    }

    /// <summary>True if an entry is reached only with a token, since it has no Service, is not public, and the record lists no clients.</summary>
    public static bool HasEntryOnlyForTokens(Customer customer) =>
        customer.Clients.Count == 0 && customer.Endpoints.Any(entry => entry is { Port: null, IsPublic: false });

    /// <summary>One line for each secret that still admits the customer at <paramref name="now"/>, apart from that of <paramref name="newHash"/>.</summary>
    public static IEnumerable<string> OfEarlierSecrets(Customer customer, string newHash, DateTimeOffset now) =>
        from credential in customer.Credentials
        where !credential.Sha256.Equals(newHash, StringComparison.OrdinalIgnoreCase) && (credential.Expires is null || credential.Expires > now)
        let end = credential.Expires is { } time ? $" until {Timestamp.Format(time)}" : ", and never expires"
        select $"The earlier secret {credential.Fingerprint} stays valid{end}.";

    private static string DescribeService(CustomerDraft draft, CustomerEndpoint entry)
    {
        if (entry.Port is not { } port)
            return "has no Service.";
        var address = draft.Namespace is { } @namespace ? $"{entry.Id}.{@namespace}:{port}" : $"{entry.Id}:{port}";
        return $"is exposed by a Kubernetes Service at {address}. {DescribeClients(draft, entry)}";
    }

    private static string DescribeClients(CustomerDraft draft, CustomerEndpoint entry)
    {
        var access = entry.Policy.Access;
        if (access.Networks is [])
            return "Its access rule denies all clients.";
        if (access.NeedsToken)
            return "Its access rule requires a token.";
        var networks = access.Networks is { } admitted ? $" with an address in {string.Join(" or ", admitted)}" : "";
        return entry.HasFrom
            ? $"Clients in {string.Join(" or ", draft.PeersOf(entry))}{networks} can use it WITHOUT A TOKEN."
            : $"Every pod{networks} can use it WITHOUT A TOKEN, unless the chart's networkPolicy.remoteFrom limits that.";
    }

    private static string DescribeProxyPort(CustomerEndpoint entry, bool hasClients) => entry switch
    {
        { IsPublic: true } =>
            " It is public, so clients can also reach it through the proxy and passthrough ports, if those ports and its access rule allow them.",
        { Port: null } when !hasClients => " On the proxy port, a client needs a token that lists the endpoint's exact ID.",
        _ => "",
    };
}

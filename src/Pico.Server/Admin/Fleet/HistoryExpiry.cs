using Pico.Server.Auth.Customers;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Admin.Fleet;

/// <summary>Expiry rules for the history of agents' departures and refusals. An entry is kept while the status shows its customer or endpoint.</summary>
internal static class HistoryExpiry
{
    /// <summary>The minimum retention, so that a record which is deleted and quickly restored keeps its history.</summary>
    public static readonly TimeSpan Shortest = TimeSpan.FromMinutes(5);

    /// <summary>Returns the rule for a map keyed by customer name. Entries stay while the record exists, or the records are still unread.</summary>
    public static MapExpiry OfCustomers(ICustomerDirectory customers, TimeProvider time) =>
        new(time, Shortest, name => customers.AwaitsList || customers.Find(name) is not null);

    /// <summary>Returns the rule for a map keyed by endpoint ID or <c>PREFIX*</c>. IDs stay while the endpoint is known, and prefixes do not expire.</summary>
    public static MapExpiry OfEndpoints(RouteTable routes, TimeProvider time) => new(
        time, Shortest,
        id => id.EndsWith('*') || routes.TryGet(id, out _) || routes.Offline.Find(id) is not null || routes.Catalog.Find(id).Customer is not null);
}

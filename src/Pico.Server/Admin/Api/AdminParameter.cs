using Pico.Model;

namespace Pico.Server.Admin.Api;

/// <summary>A parameter that the Admin API takes.</summary>
/// <param name="Name">Its name in the query.</param>
/// <param name="Summary">What it does, for the OpenAPI document.</param>
internal sealed record AdminParameter(string Name, string Summary)
{
    /// <summary>The state that stands for every kind of trouble.</summary>
    public const string Unhealthy = "unhealthy";

    /// <summary>The values that it takes; none: any text.</summary>
    public IReadOnlyList<string> Choices { get; init; } = [];

    /// <summary>True if the value is a number.</summary>
    public bool IsNumber { get; init; }

    public static AdminParameter Node { get; } = new("node", "Forward the query to the specified server, over the peer link.");

    public static AdminParameter Search { get; } = new(
        "search", "Only items whose name contains this text (case-insensitive). Customers, clusters, agents and tunnels also match by endpoint or version, "
        + "and all but clusters by their agent's name or address.");

    public static AdminParameter Limit { get; } = new(
        "limit", $"Maximum number of items to return: 1 to {AdminQuery.MaxLimit} (default {AdminQuery.DefaultLimit}).")
    {
        IsNumber = true,
    };

    public static AdminParameter Continue { get; } = new("continue", "The previous page's continue token. Keep the other parameters the same.");

    public static AdminParameter Protocol { get; } = new("protocol", "Only endpoints with this protocol.") { Choices = ["http", "h2c", "tcp"] };

    public static AdminParameter State { get; } = new("state", "Only endpoints in this state. 'unhealthy' matches every state except 'healthy'.")
    {
        Choices = ["healthy", "degraded", "failing", "unavailable", "offline", Unhealthy],
    };

    public static AdminParameter CustomerState { get; } = new("state", "Only customers in this state. 'unhealthy' matches 'degraded' and 'offline'.")
    {
        Choices = ["connected", "degraded", "offline", "suspended", Unhealthy],
    };

    public static AdminParameter WorkloadClusterState { get; } = new("state", "Only workload clusters in this state. 'unhealthy' matches every problem.")
    {
        Choices = ["connected", "offline", "suspended", "invalid", Unhealthy],
    };

    public static AdminParameter Cause { get; } = new("cause", "Only customers whose status, endpoints or warnings report this cause.")
    {
        Choices = [.. FindingTable.OfCustomers.Select(static kind => kind.Code)],
    };

    public static AdminParameter Selector { get; } = new("selector", "Only customers with these labels, such as tier=gold,region!=eu,!trial.");

    public static AdminParameter CustomerSort { get; } = new(
        "sort", "Sort by 'state' (problems first; the default), 'name' (alphabetical), 'since' (latest change first), 'traffic' (highest first) "
        + "or 'version' (oldest first).")
    {
        Choices = ["state", "name", "since", "traffic", "version"],
    };

    public static AdminParameter Scope { get; } = new(
        "scope",
        "'node' (default) reports what this server's clients see. 'cluster' combines the traffic of all servers, reports the worst state seen by any server, "
        + "and includes offline endpoints.")
    {
        Choices = ["node", "cluster"],
    };

    public static AdminParameter Customer { get; } = new("customer", "Only items that belong to this customer.");

    public static AdminParameter Level { get; } = new("level", "Only events at this level or higher.") { Choices = ["info", "warning", "error"] };

    public static AdminParameter Holder { get; } = new("holder", "Only endpoints that have an upstream on the specified server.");

    public static AdminParameter Sort { get; } = new(
        "sort", "Sort order: 'id' (default) is alphabetical. Other orders are descending and use live values, so pages may repeat or skip items.")
    {
        Choices = ["id", "state", "rate", "errors", "latency"],
    };

    public static AdminParameter Zone { get; } = new("zone", "Only items in this zone.");

    public static AdminParameter Endpoint { get; } = new("endpoint", "Only tunnels or agents that serve this endpoint, or its connections or events.");

    public static AdminParameter Subject { get; } = new("subject", "Only connections whose token has exactly this subject or jti.");

    public static AdminParameter After { get; } = new("after", "Only events after this event ID. If omitted, returns the most recent events.");
}

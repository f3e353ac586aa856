using Pico.Model;
using Pico.Server.Node;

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

    public static AdminParameter Node { get; } = new("node", "The node that is to answer, if not the one that was asked. It is asked over the peer link.");

    public static AdminParameter Search { get; } = new("search", "Only what has this text in its name, in either case.");

    public static AdminParameter Limit { get; } = new("limit", $"How many things are wanted at the most: 1 to {AdminQuery.MaxLimit}, {AdminQuery.DefaultLimit} if it is left out.") { IsNumber = true };

    public static AdminParameter Continue { get; } = new("continue", "The continue of the page before, with the same other parameters: gives the next page.");

    public static AdminParameter Protocol { get; } = new("protocol", "Only endpoints of this protocol.") { Choices = ["http", "h2c", "tcp"] };

    public static AdminParameter State { get; } = new("state", "Only endpoints in this state. unhealthy matches every state except healthy.")
    {
        Choices = ["healthy", "degraded", "failing", "unavailable", "offline", Unhealthy],
    };

    public static AdminParameter CustomerState { get; } = new("state", "Only customers in this state. unhealthy matches degraded and offline.")
    {
        Choices = ["connected", "degraded", "offline", "suspended", Unhealthy],
    };

    public static AdminParameter Cause { get; } = new("cause", "Only customers that have this cause: themselves, at an endpoint, or as a warning.")
    {
        Choices = [.. HealthCauses.OfCustomers.Select(MetricLabel.Of)],
    };

    public static AdminParameter Selector { get; } = new("selector", "Only customers whose records have these labels, such as tier=gold,region!=eu,!trial.");

    public static AdminParameter CustomerSort { get; } = new(
        "sort", "What comes first. state (the default): trouble. name: by the alphabet. since: the latest change. traffic: most bytes. version: the oldest.")
    {
        Choices = ["state", "name", "since", "traffic", "version"],
    };

    public static AdminParameter Scope { get; } = new(
        "scope", "node (the default): what this node's clients see. cluster: the traffic of all nodes, the worst state at any, and offline endpoints.")
    {
        Choices = ["node", "cluster"],
    };

    public static AdminParameter Customer { get; } = new("customer", "Only what belongs to this customer.");

    public static AdminParameter Level { get; } = new("level", "Only events of this level or a worse one.") { Choices = ["info", "warning", "error"] };

    public static AdminParameter Holder { get; } = new("holder", "Only endpoints that have an upstream at this node.");

    public static AdminParameter Sort { get; } = new("sort", "What comes first: id, the first in the alphabet (the default); else what has most of it. Figures move, so their pages may repeat or leave out something.")
    {
        Choices = ["id", "state", "rate", "errors", "latency"],
    };

    public static AdminParameter Zone { get; } = new("zone", "Only what is in this zone.");

    public static AdminParameter Endpoint { get; } = new("endpoint", "Only tunnels or agents that serve this endpoint, or connections to it.");

    public static AdminParameter Subject { get; } = new("subject", "Only connections whose token has exactly this subject or jti.");

    public static AdminParameter After { get; } = new("after", "The ID of the last event that is known: gives those that came later. If it is left out, the last ones are given.");
}

namespace Pico.Model;

/// <summary>The overall state of a customer.</summary>
public enum CustomerState
{
    /// <summary>Every endpoint is healthy.</summary>
    Connected,

    /// <summary>The customer is served, but an endpoint is unhealthy, the agents are unresponsive, or the record has a mistake.</summary>
    Degraded,

    /// <summary>No endpoint has an agent. A record without endpoints is offline while no agent is connected.</summary>
    Offline,

    /// <summary>The record admits no agent.</summary>
    Suspended,
}

/// <summary>The health of one customer, as assessed by <see cref="CustomerFacts"/>.</summary>
/// <param name="State">The overall state.</param>
/// <param name="Cause">Why the state is not <c>Connected</c>.</param>
/// <param name="Reason">A human-readable explanation; null if there is nothing to add to the state.</param>
/// <param name="Since">When the customer's oldest open tunnel began or, without one, when the customer was disconnected; null if unknown.</param>
/// <param name="Endpoints">The verdict on each entry of its record, in order.</param>
/// <param name="Warnings">The warnings, the most urgent first. They do not affect the state.</param>
public sealed record CustomerHealth(
    CustomerState State, HealthCause Cause, string? Reason, DateTimeOffset? Since, IReadOnlyList<EndpointHealth> Endpoints,
    IReadOnlyList<HealthFinding> Warnings)
{
    /// <summary>Since when the endpoint that <see cref="Reason"/> names is unhealthy; null unless the customer is degraded, and that is known.</summary>
    public DateTimeOffset? DegradedSince { get; init; }

    /// <summary>True if the customer is connected or degraded.</summary>
    public bool IsServed => State is CustomerState.Connected or CustomerState.Degraded;
}

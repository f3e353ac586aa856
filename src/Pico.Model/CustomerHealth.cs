namespace Pico.Model;

/// <summary>How a customer does.</summary>
public enum CustomerState
{
    /// <summary>Every endpoint is healthy.</summary>
    Connected,

    /// <summary>Some endpoint has an agent, but one has trouble, or the record has a mistake.</summary>
    Degraded,

    /// <summary>No endpoint has an agent. A record without endpoints is offline while no agent is connected.</summary>
    Offline,

    /// <summary>The record admits no agent.</summary>
    Suspended,
}

/// <summary>The verdict on one customer, which <see cref="CustomerFacts"/> gives.</summary>
/// <param name="State">How it does.</param>
/// <param name="Cause">Why it is not simply connected.</param>
/// <param name="Reason">The same for people; null if there is nothing to add to the state.</param>
/// <param name="Since">When its oldest open tunnel began, or when it was last seen; null if that is not known.</param>
/// <param name="Endpoints">The verdict on each entry of its record, in order.</param>
/// <param name="Warnings">What somebody should look at, the most urgent first. Warnings do not change the state.</param>
public sealed record CustomerHealth(
    CustomerState State, HealthCause Cause, string? Reason, DateTimeOffset? Since, IReadOnlyList<EndpointHealth> Endpoints,
    IReadOnlyList<HealthFinding> Warnings)
{
    /// <summary>True if it is connected or degraded: clients reach something of it.</summary>
    public bool IsServed => State is CustomerState.Connected or CustomerState.Degraded;
}

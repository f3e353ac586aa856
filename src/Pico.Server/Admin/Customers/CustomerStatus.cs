using Pico.Model;

namespace Pico.Server.Admin.Customers;

/// <summary>One customer, as the whole cluster knows it.</summary>
public sealed record CustomerStatus
{
    /// <summary>The name of its record.</summary>
    public required string Name { get; init; }

    /// <summary>The labels of its record.</summary>
    public required IReadOnlyDictionary<string, string> Labels { get; init; }

    /// <summary><c>connected</c>, <c>degraded</c> (an endpoint has trouble), <c>offline</c> (no endpoint has an agent) or <c>suspended</c>.</summary>
    public required string State { get; init; }

    /// <summary>Why the state is not <c>connected</c>, as a machine-readable <see cref="HealthCause"/> such as <c>not_registered</c>; otherwise null.</summary>
    public string? Cause { get; init; }

    /// <summary>A human-readable explanation of a degraded or offline state, or of a problem with a suspension; otherwise null.</summary>
    public string? Reason { get; init; }

    /// <summary>Warnings, which do not affect the state.</summary>
    public required IReadOnlyList<CustomerWarning> Warnings { get; init; }

    /// <summary>When its oldest open tunnel began, or when it was disconnected. Null if no running node has seen an agent of it.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Since when the endpoint that <see cref="Reason"/> names is unhealthy. Null unless the customer is <c>degraded</c>, and that is known.</summary>
    public DateTimeOffset? DegradedSince { get; init; }

    /// <summary>When an agent was last heard, while the servers keep its tunnels and none of its endpoints responds; otherwise null.</summary>
    public DateTimeOffset? SilentSince { get; init; }

    /// <summary>When its last agent was last heard. Null while it has an agent, and if no running node has seen one.</summary>
    public DateTimeOffset? LastHeardAt { get; init; }

    /// <summary>When the last of its secrets expires; null if one never does.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>Requests (TCP: connections) per second to its endpoints, over the last 10 s.</summary>
    public required double RequestsPerSecond { get; init; }

    /// <summary>Errors per second, over the last 10 s.</summary>
    public required double ErrorsPerSecond { get; init; }

    /// <summary>Payload from its agents, as the running nodes have counted it since they started.</summary>
    public long BytesReceived { get; init; }

    /// <summary>Payload to its agents, counted like <c>BytesReceived</c>.</summary>
    public long BytesSent { get; init; }

    /// <summary>The connections to its services that are open, idle ones included.</summary>
    public int Connections { get; init; }

    /// <summary>How many of its endpoints have an agent that reaches the service.</summary>
    public int ReadyEndpoints { get; init; }

    /// <summary>The endpoints that its record permits.</summary>
    public required IReadOnlyList<PermittedEndpoint> Endpoints { get; init; }

    /// <summary>The agents that are connected with one of its secrets; the first 16.</summary>
    public required IReadOnlyList<PresentAgent> Agents { get; init; }

    /// <summary>Its last tunnel that ended; null if no running node has seen one end, or the customer has returned from that outage.</summary>
    public Departure? LastSeen { get; init; }

    /// <summary>Its last refused tunnel or registration; null if there was none.</summary>
    public Refusal? LastRefusal { get; init; }

    /// <summary>What is wrong in its record.</summary>
    public required IReadOnlyList<string> Problems { get; init; }
}

/// <summary>An endpoint that a customer's record permits.</summary>
/// <param name="Id">The endpoint's ID.</param>
/// <param name="Protocol">The agents' protocol, or else the record's; empty if the record permits any.</param>
/// <param name="IsPublic">True if it is also reachable through the proxy port.</param>
/// <param name="State">Its health across the cluster.</param>
/// <param name="Reason">Why it is not healthy; else null.</param>
/// <param name="Cause">The machine-readable reason, as in <see cref="CustomerStatus.Cause"/>.</param>
public sealed record PermittedEndpoint(string Id, string Protocol, bool IsPublic, EndpointState State, string? Reason, string? Cause = null);

/// <summary>A warning about a customer or an endpoint.</summary>
/// <param name="Cause">The code of a row of <see cref="FindingTable"/>, such as <c>cloned_agent</c>.</param>
/// <param name="Reason">A human-readable explanation.</param>
public sealed record CustomerWarning(string Cause, string Reason)
{
    /// <summary>Converts <paramref name="finding"/> to the Admin API's form.</summary>
    internal static CustomerWarning Of(HealthFinding finding) => new(finding.Kind.Code, finding.Reason);
}

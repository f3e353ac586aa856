using Pico.Model;

namespace Pico.Server.Admin.WorkloadClusters;

/// <summary>One workload cluster, as all servers know it.</summary>
public sealed record WorkloadClusterStatus
{
    /// <summary>The name of its PicoWorkloadCluster or issuer.</summary>
    public required string Name { get; init; }

    /// <summary>What defines it: <c>PicoWorkloadCluster</c> or <c>upstream.auth.issuers</c>.</summary>
    public required string Source { get; init; }

    /// <summary><c>connected</c>, <c>offline</c>, <c>suspended</c> or <c>invalid</c>.</summary>
    public required string State { get; init; }

    /// <summary>True if it is invalid, or offline although it should have connected by now.</summary>
    public required bool IsProblem { get; init; }

    /// <summary>Why the state is not <c>connected</c>, as a machine-readable <see cref="HealthCause"/> such as <c>departed</c>; otherwise null.</summary>
    public string? Cause { get; init; }

    /// <summary>A human-readable explanation of the state; null if there is nothing to add.</summary>
    public string? Reason { get; init; }

    /// <summary>What else needs attention, such as a refused renewal or a key that another cluster also has; otherwise null.</summary>
    public string? Warning { get; init; }

    /// <summary>When the state began; null if unknown.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>How many of its agents respond. <c>/status/agents?search=cluster=NAME</c> lists them.</summary>
    public required int Agents { get; init; }

    /// <summary>How many endpoints they serve.</summary>
    public required int EndpointCount { get; init; }

    /// <summary>The first 20 of those endpoints, in order.</summary>
    public required IReadOnlyList<string> Endpoints { get; init; }

    /// <summary>The software and versions of its agents, or else of its last agent, the oldest first.</summary>
    public required IReadOnlyList<string> Software { get; init; }

    /// <summary>Its last agent; null while an agent responds, or if no running server has seen one.</summary>
    public Departure? LastSeen { get; init; }
}

using Pico.Model;

namespace Pico.Server.Admin.Status;

/// <summary>One tunnel of an agent.</summary>
public sealed record TunnelStatus
{
    /// <summary>The number that this node gave it.</summary>
    public required long Number { get; init; }

    /// <summary>The node at which it ends.</summary>
    public string? Node { get; init; }

    /// <summary>The agent's instance ID.</summary>
    public required string AgentId { get; init; }

    /// <summary>The agent's name.</summary>
    public required string AgentName { get; init; }

    /// <summary>The agent's software and version.</summary>
    public required string Software { get; init; }

    /// <summary>The agent's availability zone, or empty.</summary>
    public required string Zone { get; init; }

    /// <summary>Where it connected from.</summary>
    public required string Address { get; init; }

    /// <summary>
    /// The name that the agent says it has dialled: <c>Host</c> without the port, or the TLS server name if that is an address.
    /// </summary>
    public string? Host { get; init; }

    /// <summary>The TLS server name that the agent has sent, and verifies. Null if there is none.</summary>
    public string? ServerName { get; init; }

    /// <summary><c>open</c>, <c>resuming</c> while it waits for a new connection, or <c>leaving</c> while it lives for the streams that it has.</summary>
    public required string State { get; init; }

    /// <summary>When the agent was last heard, while it does not respond; otherwise null.</summary>
    public DateTimeOffset? SilentSince { get; init; }

    /// <summary>For how long it has been connected.</summary>
    public required double AgeSeconds { get; init; }

    /// <summary>The shortest recent round trip; null until one was measured.</summary>
    public double? RoundTripMilliseconds { get; init; }

    /// <summary>The line from the agent, as the agent reports it; null if it does not.</summary>
    public LineStatus? FromAgent { get; init; }

    /// <summary>The line to the agent; null if the system does not say.</summary>
    public LineStatus? ToAgent { get; init; }

    /// <summary>How often it went on over a new connection.</summary>
    public int Resumes { get; init; }

    /// <summary>Open streams, idle ones included.</summary>
    public required int Streams { get; init; }

    /// <summary>Payload received from the agent.</summary>
    public required long BytesReceived { get; init; }

    /// <summary>Payload sent to the agent.</summary>
    public required long BytesSent { get; init; }

    /// <summary>Whose token it came with (the claim <c>sub</c>), or empty.</summary>
    public required string TokenSubject { get; init; }

    /// <summary>When its token expires; null if it never does, or none is asked for.</summary>
    public DateTimeOffset? TokenExpiresAt { get; init; }

    /// <summary>The name of its token or secret in logs and in <c>upstream.auth.revoked-file</c>; null if it has none.</summary>
    public string? TokenFingerprint { get; init; }

    /// <summary>Why the next token of a workload cluster's agent is refused; null if none is.</summary>
    public RefusedRenewal? RefusedRenewal { get; init; }

    /// <summary>The customer whose secret it came with; null if it came with none.</summary>
    public string? Customer { get; init; }

    /// <summary>
    /// The Kubernetes cluster of its ServiceAccount: the issuer's name, or <c>(local)</c> for the servers' own cluster.
    /// Null for other credentials.
    /// </summary>
    public string? Cluster { get; init; }

    /// <summary>The namespace of its ServiceAccount; null if <see cref="Cluster"/> is.</summary>
    public string? Namespace { get; init; }

    /// <summary>How many endpoints it registered.</summary>
    public required int EndpointCount { get; init; }

    /// <summary>What it registered, in order; the first 100.</summary>
    public required IReadOnlyList<string> Endpoints { get; init; }
}

using Pico.Server.Admin.Status;

namespace Pico.Server.Admin.Api;

/// <summary>One agent, with its tunnels at all nodes. The address and token come from its newest tunnel.</summary>
public sealed record AgentStatus
{
    /// <summary>The ID of its process.</summary>
    public required string Id { get; init; }

    /// <summary>Its name.</summary>
    public required string Name { get; init; }

    /// <summary>The customer whose secret it has; null if it has none.</summary>
    public string? Customer { get; init; }

    /// <inheritdoc cref="TunnelStatus.Cluster"/>
    public string? Cluster { get; init; }

    /// <inheritdoc cref="TunnelStatus.Namespace"/>
    public string? Namespace { get; init; }

    /// <summary>The best state of its tunnels: <c>open</c>, else <c>resuming</c>, else <c>leaving</c>.</summary>
    public required string State { get; init; }

    /// <summary>When it was last heard, while none of its tunnels responds; otherwise null.</summary>
    public DateTimeOffset? SilentSince { get; init; }

    /// <summary>Its software and version.</summary>
    public required string Software { get; init; }

    /// <summary>A notice about its version; null unless it is older than the answering node.</summary>
    public string? Outdated { get; init; }

    /// <summary>Its availability zone, or empty.</summary>
    public required string Zone { get; init; }

    /// <summary>The IP address that it connects from.</summary>
    public required string Address { get; init; }

    /// <summary>For how long its oldest tunnel has been connected.</summary>
    public required double AgeSeconds { get; init; }

    /// <summary>The shortest round trip of its tunnels; null until one was measured.</summary>
    public double? RoundTripMilliseconds { get; init; }

    /// <inheritdoc cref="TunnelStatus.TokenSubject"/>
    public required string TokenSubject { get; init; }

    /// <inheritdoc cref="TunnelStatus.TokenExpiresAt"/>
    public DateTimeOffset? TokenExpiresAt { get; init; }

    /// <inheritdoc cref="TunnelStatus.EndpointCount"/>
    public required int EndpointCount { get; init; }

    /// <inheritdoc cref="TunnelStatus.Endpoints"/>
    public required IReadOnlyList<string> Endpoints { get; init; }

    /// <summary>Its tunnels, by node.</summary>
    public required IReadOnlyList<TunnelStatus> Tunnels { get; init; }
}

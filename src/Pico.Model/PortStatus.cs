namespace Pico.Model;

/// <summary>What <c>/status/ports</c> answers.</summary>
/// <param name="Node">The node that answers.</param>
/// <param name="ServicePorts">The range in which it opens ports for PicoEndpoints; null if it has none, or could not read them yet.</param>
/// <param name="FileError">Why the content of <c>proxy.ports-file</c> is not in force; null if it is.</param>
/// <param name="Items">All its ports, and the remote endpoints that have none.</param>
public sealed record PortPage(string Node, string? ServicePorts, string? FileError, IReadOnlyList<PortStatus> Items);

/// <summary>A port that leads to one endpoint.</summary>
public sealed record PortStatus
{
    /// <summary>The endpoint's ID.</summary>
    public required string Endpoint { get; init; }

    /// <summary>The port's number; 0 if it has none.</summary>
    public required int Port { get; init; }

    /// <summary>The address as it was configured.</summary>
    public required string Address { get; init; }

    /// <summary><c>proxy.ports</c>, <c>proxy.ports-file</c> or <c>PicoEndpoint</c>.</summary>
    public required string Source { get; init; }

    /// <summary><c>listening</c>, <c>refusing</c> (no agent), <c>failed</c> (cannot be opened), <c>closed</c> (the node drains) or <c>none</c> (no port is assigned).</summary>
    public required string State { get; init; }

    /// <summary>Why the port has failed, or why its clients cannot reach the endpoint; else null.</summary>
    public string? Error { get; init; }

    /// <summary>The protocol that the agents have registered, else that of the port.</summary>
    public required string Protocol { get; init; }

    /// <summary>Whom the port admits, in words for people; null unless it is listening, or only waits for an agent.</summary>
    public string? Admits { get; init; }

    /// <summary>Open client connections at this node.</summary>
    public required int Connections { get; init; }

    /// <summary>How many registrations of agents there are, at all nodes.</summary>
    public required int Upstreams { get; init; }

    /// <summary>The first 16 tunnels of this node that serve the endpoint.</summary>
    public required IReadOnlyList<PortAgent> Agents { get; init; }

    /// <summary>This node's last refusal of an agent that wanted the endpoint, or whose token permits it; null if there was none.</summary>
    public Refusal? Refusal { get; init; }

    /// <summary>The last change of the service, as this node's tunnels saw it. Null if an agent here has never failed to reach it.</summary>
    public ServiceChange? Service { get; init; }
}

/// <summary>An agent's tunnel that serves the endpoint of a port.</summary>
/// <param name="Id">The agent's instance ID.</param>
/// <param name="Name">The agent's name.</param>
/// <param name="ConnectedAt">When the tunnel was opened.</param>
/// <param name="TokenExpiresAt">When its token expires; null if it never does.</param>
/// <param name="Service">The last change of the service, as this tunnel saw it; null if it never failed.</param>
public sealed record PortAgent(string Id, string Name, DateTimeOffset ConnectedAt, DateTimeOffset? TokenExpiresAt, ServiceChange? Service = null)
{
    /// <summary>See <see cref="PresentAgent.IsUnresponsive"/>.</summary>
    public bool IsUnresponsive { get; init; }
}

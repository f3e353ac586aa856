namespace Pico.Model;

/// <summary>The state of one remote endpoint, merged from each node's status of the port that serves it.</summary>
/// <param name="Agents">The connected agents.</param>
/// <param name="TokenExpires">When the first of their tokens expires.</param>
/// <param name="OpenPort">The port at which every ready server accepts connections; 0 if there is none.</param>
/// <param name="Error">A server's complaint about the port; empty if there is none.</param>
public sealed record RemoteFacts(int Agents, DateTimeOffset? TokenExpires, int OpenPort, string Error)
{
    /// <summary>No agent is connected.</summary>
    public static readonly RemoteFacts None = new(0, null, 0, "");

    /// <summary>The last refusal of an agent. Set only while no agent is connected.</summary>
    public Refusal? Refusal { get; init; }

    /// <summary>Why the service does not answer its agents; null if it does, as far as is known.</summary>
    public string? ServiceError { get; init; }

    /// <summary>True if all of its agents are unresponsive (<see cref="PresentAgent.IsUnresponsive"/>).</summary>
    public bool IsUnresponsive { get; init; }

    /// <summary>True if <paramref name="after"/> has fewer agents, or newly has a closed port, a failing service or unresponsive agents.</summary>
    public static bool IsWorse(RemoteFacts before, RemoteFacts after) =>
        after.Agents < before.Agents || (after.OpenPort == 0 && before.OpenPort != 0) || (after.ServiceError is not null && before.ServiceError is null)
        || (after.IsUnresponsive && !before.IsUnresponsive);

    /// <summary>The verdict on the endpoint.</summary>
    public EndpointHealth Assess(string endpointId) => EndpointHealth.Assess(new(endpointId, IsServed: Agents > 0), ServiceError, IsUnresponsive);
}

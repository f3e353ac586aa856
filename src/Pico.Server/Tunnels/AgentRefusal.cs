namespace Pico.Server.Tunnels;

/// <summary>This node has refused an agent's tunnel or registration, or has ended a registration.</summary>
/// <param name="Who">The agent's name, else its token's subject, else its address.</param>
/// <param name="Why">The reason, for people. It holds no secret.</param>
/// <param name="Endpoints">The endpoints that it concerns, if they are known.</param>
/// <param name="Customer">The customer whose agent it is; empty if the node cannot tell.</param>
/// <param name="Address">The agent's IP address; empty if it is not known.</param>
internal sealed record AgentRefusal(string Who, string Why, IEnumerable<string>? Endpoints, string Customer, string Address)
{
    /// <summary>
    /// How many refusals before it were not told. Null above <see cref="TunnelAdmission.RefusalsToldPerSecond"/>: it then belongs in the
    /// customer's status, but in no log or list of events.
    /// </summary>
    public int? Untold { get; init; }

    /// <summary>What its token permits, if that is known. An agent that has mistyped an ID meant one of these.</summary>
    public IEnumerable<string>? Permitted { get; init; }
}

using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Ends;

/// <summary>The program that has seen a connection end.</summary>
public enum EndWitness
{
    /// <summary><c>forward</c>.</summary>
    Forwarder,

    /// <summary>The node at which the client has come in.</summary>
    ClientsNode,

    /// <summary>The node with the agent's tunnel, if it relays for another node.</summary>
    TunnelsNode,

    /// <summary>The agent.</summary>
    Agent,
}

/// <summary>The neighbour from which the <see cref="EndWitness"/> learned that a connection broke.</summary>
public enum EndSource
{
    /// <summary>The observing program has reset the connection itself, or nobody has.</summary>
    Witness,

    /// <summary>The client's socket, or its forwarder.</summary>
    Client,

    /// <summary>A node on the way to the client.</summary>
    NodeTowardClient,

    /// <summary>A node on the way to the service.</summary>
    NodeTowardService,

    /// <summary>The agent.</summary>
    Agent,

    /// <summary>The service's socket.</summary>
    Service,
}

/// <summary>What one program knows of a connection that has ended. <see cref="EndTable"/> judges it.</summary>
/// <param name="Witness">The observing program.</param>
/// <param name="Code">The error that broke the connection, or <see cref="StreamError.None"/>.</param>
/// <param name="Source">Where that break has come from.</param>
public readonly record struct EndFacts(EndWitness Witness, StreamError Code, EndSource Source)
{
    /// <summary>True for a session. A node sees only one leg of it, and another may follow.</summary>
    public bool IsSession { get; init; }

    /// <summary>Why the observing program has ended the connection on purpose; null if it has not.</summary>
    public EndReason? Decision { get; init; }

    /// <summary>True if both directions had ended, and all bytes had arrived. A break can then cost only an acknowledgement.</summary>
    public bool IsComplete { get; init; }

    /// <summary>True if one side had closed cleanly, so that a following reset is harmless (see <see cref="Relaying.Farewell"/>).</summary>
    public bool IsFarewell { get; init; }

    /// <summary>True for an HTTP stream, which a node normally ends by cancelling it.</summary>
    public bool EndsByCancel { get; init; }

    /// <summary>True if a node reset the session on behalf of its agent, which stopped, was silent for too long, or had an expired token.</summary>
    /// <remarks>
    /// On the wire, that is a <c>ServiceReset</c> with a message (docs/contributing/protocol.md, section 8). So no other one may carry a message.
    /// </remarks>
    public bool IsAgentGone { get; init; }

    /// <summary>In <c>forward</c> and the agent: why the connection's last tunnel has ended, if it has.</summary>
    public TunnelError? TunnelEnd { get; init; }

    /// <summary>In <c>forward</c> and the agent: the error of the session's last leg.</summary>
    public StreamError LastLeg { get; init; }
}

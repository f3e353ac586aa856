using Pico.Tunnel.Relaying;

namespace Pico.Tunnel.Ends;

/// <summary>How a connection has ended.</summary>
public enum EndKind
{
    /// <summary>Nothing was lost.</summary>
    InOrder,

    /// <summary>Its own client or service has reset it.</summary>
    Reset,

    /// <summary>It has never reached its service.</summary>
    Refused,

    /// <summary>Its permission has ended.</summary>
    Withdrawn,

    /// <summary>Pico has ended or lost it, although its client and its service still wanted it.</summary>
    Cut,
}

/// <summary>Why a connection has ended. Each value needs a row in <see cref="EndTable"/>.</summary>
public enum EndReason
{
    /// <summary>Client and service have closed it.</summary>
    Closed,

    /// <summary>The leg has ended because its session goes on over a new leg.</summary>
    Moved,

    /// <summary>The client has reset it, or is gone.</summary>
    ClientReset,

    /// <summary>The service has reset it.</summary>
    ServiceReset,

    /// <summary>No agent serves the endpoint for this client. A node does not tell a stranger whether there is one.</summary>
    NotServed,

    /// <summary>The agent could not connect to the service.</summary>
    Unreachable,

    /// <summary>The agent's allow list does not include the destination.</summary>
    Forbidden,

    /// <summary>A node or the agent is at a limit.</summary>
    Overloaded,

    /// <summary>No server accepted the connection.</summary>
    NoServer,

    /// <summary>A token, a record or a rule does not permit it any more.</summary>
    AccessWithdrawn,

    /// <summary>Its customer is suspended.</summary>
    CustomerSuspended,

    /// <summary>The session needed another leg, and its forwarder's token had another subject by then.</summary>
    OtherSubject,

    /// <summary>The session needed another leg, and its forwarder's token had expired by then.</summary>
    TokenExpired,

    /// <summary>Its agent has stopped, or is lost.</summary>
    AgentLost,

    /// <summary>A node on the route was lost, or did not answer in time.</summary>
    NodeLost,

    /// <summary>A node on the route has stopped.</summary>
    NodeStopped,

    /// <summary>The endpoint's idle time-out has passed.</summary>
    IdleTimeout,

    /// <summary>The connection was reset because it stalled while the process was near its memory limit.</summary>
    OutOfMemory,

    /// <summary>The agent or the forwarder has reset the connection for a reason of its own, such as its stop.</summary>
    Aborted,

    /// <summary>A program on the route violated the protocol, or had an internal error.</summary>
    Fault,
}

/// <summary>The result of <see cref="EndTable"/> for a connection. Logs, pages and metrics only format it.</summary>
/// <param name="Kind">How it has ended.</param>
/// <param name="Reason">Why it has ended.</param>
/// <param name="CountsAs">The cause to count in the metrics; null if there is no cut to count, or another program counts it.</param>
public readonly record struct EndVerdict(EndKind Kind, EndReason Reason, CutCause? CountsAs);

namespace Pico.Tunnel.Protocol;

/// <summary>
/// Why one stream was refused or reset. Its failure leaves the tunnel and its other streams alone.
/// The value is the code on the wire (docs/contributing/protocol.md, REFUSE and RESET).
/// </summary>
public enum StreamError : ushort
{
    /// <summary>No error.</summary>
    None = 0,

    /// <summary>The side that opened the stream lost interest (the client went away).</summary>
    Cancelled = 1,

    /// <summary>The service could not be connected to (refused, unreachable, no such host, TLS failed).</summary>
    ServiceUnreachable = 2,

    /// <summary>The service did not accept the connection in time.</summary>
    ServiceTimeout = 3,

    /// <summary>The service reset the connection, or it broke, after the stream was accepted.</summary>
    ServiceReset = 4,

    /// <summary>The registration or endpoint named by OPEN does not exist (any more).</summary>
    UnknownEndpoint = 5,

    /// <summary>The receiver has as many streams as it allows.</summary>
    TooManyStreams = 6,

    /// <summary>The receiver drains and takes no new streams.</summary>
    Draining = 7,

    /// <summary>The sender broke the protocol on this stream.</summary>
    ProtocolError = 8,

    /// <summary>The sender sent more than the window allowed.</summary>
    FlowControl = 9,

    /// <summary>A fault of the receiver's own.</summary>
    Internal = 10,

    /// <summary>The stream was idle for longer than allowed.</summary>
    IdleTimeout = 11,

    /// <summary>The agent's list does not allow the destination in OPEN, or its name is unknown.</summary>
    DestinationForbidden = 12,

    /// <summary>The destination in OPEN refused the connection.</summary>
    DestinationRefused = 13,

    /// <summary>No route leads to the destination in OPEN, or the resolver failed for a name that the agent's list has in full.</summary>
    DestinationUnreachable = 14,

    /// <summary>The destination in OPEN did not accept the connection in time.</summary>
    DestinationTimeout = 15,

    /// <summary>Between nodes: the tunnel's node has ended the stream, because its record, entry or agent's credential is gone.</summary>
    AccessWithdrawn = 16,

    /// <summary>Between nodes: the tunnel's node has ended the stream, because its customer is suspended.</summary>
    CustomerSuspended = 17,

    /// <summary>On a session's leg: a node or a link on its way is lost. The session waits for another leg.</summary>
    PathLost = 18,

    /// <summary>As <see cref="PathLost"/>, after a keep-alive's whole silence, which counts for the wait.</summary>
    PathSilent = 19,

    /// <summary>On a session's leg: the other end has closed its tunnel, or its node has waited for it in vain.</summary>
    EndLost = 20,

    /// <summary>On a session's leg: the session goes on over another.</summary>
    Moved = 21,

    /// <summary>The agent has no such session for this client, or it cannot go on.</summary>
    UnknownSession = 22,

    /// <summary>The session cannot move yet, because one end has dropped bytes that the other has not taken.</summary>
    SessionBehind = 23,

    /// <summary>Refuses a resume: no way leads to the session's agent, but another agent serves its endpoint.</summary>
    OtherAgent = 24,

    /// <summary>Never on the wire: the tunnel itself ended under the stream.</summary>
    TunnelLost = ushort.MaxValue,
}

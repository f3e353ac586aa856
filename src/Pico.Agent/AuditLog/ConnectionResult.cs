namespace Pico.Agent.AuditLog;

/// <summary>How a connection to a service ended, or why there was none. The connection log has these names in lower case.</summary>
internal enum ConnectionResult
{
    /// <summary>The connection closed normally.</summary>
    Closed,

    /// <summary>The caller, the service or the tunnel broke it off.</summary>
    Reset,

    /// <summary>The connection lost its permission through <c>until</c>, a narrower allow list, or the endpoint's removal.</summary>
    Expired,

    /// <summary>The connect failed.</summary>
    Unreachable,

    /// <summary>The service did not answer the connect in time.</summary>
    Timeout,

    /// <summary>The agent is at one of its limits.</summary>
    Overloaded,

    /// <summary>A proxy endpoint's list does not allow the destination, or its name is unknown.</summary>
    Forbidden,

    /// <summary>The client of a proxy endpoint sent no request that the agent serves.</summary>
    Invalid,

    /// <summary>The connection is still open after a minute. A second log line follows when it ends.</summary>
    Open,
}

/// <summary>A <see cref="ConnectionResult"/> with its reason in words, which may be empty.</summary>
internal readonly record struct Outcome(ConnectionResult Result, string Reason = "")
{
    /// <summary>True if the connect failed because the host refused it, and not for want of a route or an address.</summary>
    public bool IsRefused { get; init; }

    /// <summary>True if the stream was refused in such a way that the node may try this agent again for the same client.</summary>
    public bool MayBeRepeated { get; init; }
}

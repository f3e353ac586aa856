namespace Pico.Server.Upstreams.Metrics;

/// <summary>The result of a forwarder's attempt to resume a session.</summary>
internal enum ResumeOutcome
{
    /// <summary>The session has a new leg.</summary>
    Resumed,

    /// <summary>The agent is currently unreachable, or the client must not learn the real reason.</summary>
    NoAgent,

    /// <summary>The agent does not know the session, or bytes needed for replay were dropped.</summary>
    Unknown,

    /// <summary>The session cannot switch legs yet, because one end can no longer replay bytes that are still in flight.</summary>
    Behind,

    /// <summary>The client's access was withdrawn, or the endpoint's customer is suspended.</summary>
    Withdrawn,

    /// <summary>The session tried to move to this node, which is draining.</summary>
    Draining,

    /// <summary>Too many of the forwarder's resumes have failed recently, or a server has no memory left.</summary>
    Limited,
}

namespace Pico.Server.Upstreams.Metrics;

/// <summary>What has become of a forwarder's try to go on with a session.</summary>
internal enum ResumeOutcome
{
    /// <summary>The session has a new leg.</summary>
    Resumed,

    /// <summary>No way leads to its agent just now, or the client must not learn more.</summary>
    NoAgent,

    /// <summary>Its agent does not know it, or lacks bytes.</summary>
    Unknown,

    /// <summary>It cannot move until its ends have caught up.</summary>
    Behind,

    /// <summary>Its access was withdrawn.</summary>
    Withdrawn,

    /// <summary>It wanted to move to this node, which drains.</summary>
    Draining,

    /// <summary>Too many tries of its forwarder have failed just now.</summary>
    Limited,
}

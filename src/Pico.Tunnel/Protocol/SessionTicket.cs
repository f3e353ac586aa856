namespace Pico.Tunnel.Protocol;

/// <summary>The fields of OPEN and ACCEPT that make a stream a leg of a session (docs/contributing/protocol.md, section 8).</summary>
public sealed record SessionTicket
{
    /// <summary>
    /// In OPEN: the forwarder's random secret. The client's node replaces it by a hash that also covers who the client is.
    /// In ACCEPT: the agent's random proof. It is the same for each leg, so that no other agent can go on with the session.
    /// </summary>
    public required UInt128 Secret { get; init; }

    /// <summary>The agent's random number for the session, which logs show as its ID. 0 in the OPEN of the first leg.</summary>
    public ulong Number { get; init; }

    /// <summary>The identity in the HELLO of the session's agent. Empty in the OPEN of the first leg.</summary>
    public string Agent { get; init; } = "";

    /// <summary>
    /// A description of the first leg's token and idle time-out, which the client's node adds to ACCEPT.
    /// The forwarder repeats it in each resume, so that revoking that token ends later legs.
    /// In a resume's OPEN between nodes, the field describes the admitted client instead.
    /// </summary>
    public ReadOnlyMemory<byte> FirstToken { get; init; }

    /// <summary>The sequence number of a resume attempt, which lets the agent refuse stale attempts.</summary>
    public uint Attempt { get; init; }

    /// <summary>True if the forwarder resumes while it still has a leg. That leg survives a refusal. Draining nodes refuse such resumes.</summary>
    public bool IsMove { get; init; }

    /// <summary>True if this resume only tells the agent that the forwarder has reset the session.</summary>
    public bool IsReset { get; init; }

    /// <summary>In a first OPEN: how long its client can wait for an agent that has not come back yet. Only the client's node reads it.</summary>
    public TimeSpan Patience { get; init; }

    /// <summary>
    /// Qualifies <see cref="Patience"/>. True if the forwarder has only just reached a server again, so the agents may have been cut off too.
    /// </summary>
    public bool FollowsOutage { get; init; }

    /// <summary>How many of the peer's bytes the sender has consumed. The peer's half-close counts as one byte.</summary>
    public long Taken { get; init; }

    /// <summary>In OPEN: the position of the oldest byte that the forwarder can send again. In ACCEPT: where the agent's bytes on this leg begin.</summary>
    public long From { get; init; }

    /// <summary>The sender's memory for the replay logs of all its sessions, in bytes; 0 if it has no memory limit.</summary>
    public int Room { get; init; }

    /// <summary>True if this OPEN goes on with a session, and must never lead to a new connection.</summary>
    public bool IsResume => Number != 0;
}

/// <summary>The payload of PROGRESS, which a session's two ends exchange. Values only grow, so reports can be merged in any order.</summary>
/// <param name="Taken">How many of the peer's bytes the sender has consumed. The peer's half-close counts as one byte.</param>
/// <param name="End">The sender's total byte count plus one once it has half-closed; 0 until then.</param>
/// <param name="AsksToMove">A node asks the forwarder for a new leg, because the node is draining or the agent has left the tunnel.</param>
/// <param name="Urgent">The sender's replay log is full, so the peer must promptly acknowledge bytes up to this position.</param>
public readonly record struct SessionProgress(long Taken, long End = 0, bool AsksToMove = false, long Urgent = 0)
{
    /// <summary>Combines this report with <paramref name="other"/>.</summary>
    public SessionProgress Merge(SessionProgress other) =>
        new(Math.Max(Taken, other.Taken), Math.Max(End, other.End), AsksToMove || other.AsksToMove, Math.Max(Urgent, other.Urgent));
}

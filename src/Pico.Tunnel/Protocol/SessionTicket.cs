namespace Pico.Tunnel.Protocol;

/// <summary>What OPEN and ACCEPT say of the session that a stream is a leg of (docs/protocol.md, section 8).</summary>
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

    /// <summary>What the client's node has noted of the first leg's token, in that leg's ACCEPT. The forwarder repeats it in each resume.</summary>
    public ReadOnlyMemory<byte> FirstToken { get; init; }

    /// <summary>In a resume: a number that rises with each try, so that the agent can refuse one that comes late.</summary>
    public uint Attempt { get; init; }

    /// <summary>In a resume: the forwarder still has a leg. A refusal leaves that as it is, and no draining node takes the new one.</summary>
    public bool IsMove { get; init; }

    /// <summary>In a resume: the forwarder has reset the session, and only makes sure that the agent knows that.</summary>
    public bool IsReset { get; init; }

    /// <summary>In a first OPEN: how long its client can wait for an agent that has not come back yet. Only the client's node reads it.</summary>
    public TimeSpan Patience { get; init; }

    /// <summary>With <see cref="Patience"/>: the forwarder has only just reached a server again, so the agents may have been cut off too.</summary>
    public bool FollowsOutage { get; init; }

    /// <summary>How many of the peer's bytes the sender has taken. The peer's end counts as one more.</summary>
    public long Taken { get; init; }

    /// <summary>In OPEN: the position of the oldest byte that the forwarder can send again. In ACCEPT: where the agent's bytes on this leg begin.</summary>
    public long From { get; init; }

    /// <summary>How many bytes the sender can keep for all of its sessions; 0 if it has no memory limit.</summary>
    public int Room { get; init; }

    /// <summary>True if this OPEN goes on with a session, and must never lead to a new connection.</summary>
    public bool IsResume => Number != 0;
}

/// <summary>What one end of a session tells the other (PROGRESS). Each value only grows, so two merge into one, and their order does not matter.</summary>
/// <param name="Taken">How many of the peer's bytes the sender has taken. The peer's end counts as one more.</param>
/// <param name="End">The count that takes the sender's own end: one more than its bytes. 0 while it has not ended.</param>
/// <param name="AsksToMove">From a node to the forwarder: this leg's node drains, or its agent has left the tunnel.</param>
/// <param name="Urgent">The sender waits for room, so its bytes up to this position are to be acknowledged without delay. Nodes of 0.5.0 leave it out.</param>
public readonly record struct SessionProgress(long Taken, long End = 0, bool AsksToMove = false, long Urgent = 0)
{
    /// <summary>What this and <paramref name="other"/> say together.</summary>
    public SessionProgress Merge(SessionProgress other) =>
        new(Math.Max(Taken, other.Taken), Math.Max(End, other.End), AsksToMove || other.AsksToMove, Math.Max(Urgent, other.Urgent));
}

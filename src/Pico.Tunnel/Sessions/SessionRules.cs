using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Sessions;

/// <summary>The causes that end a session, apart from a time-out while it waits for a leg (<see cref="SessionWait"/>).</summary>
public enum SessionEnd
{
    /// <summary>The session waits for another leg.</summary>
    None,

    /// <summary>The session's client or its service has reset it, or its agent or forwarder has stopped.</summary>
    Reset,

    /// <summary>The session's access is withdrawn.</summary>
    Withdrawn,

    /// <summary>The agent does not know the session any more.</summary>
    Unknown,

    /// <summary>A peer has broken the protocol on its leg.</summary>
    Protocol,

    /// <summary>A limit has ended the session.</summary>
    Limit,
}

/// <summary>The effect of a stream error code on a session.</summary>
/// <param name="End">Why the session ends if its leg is reset with the code.</param>
/// <param name="Reason">The message to use if the sender gave none.</param>
/// <param name="IsNodesWord">Only a node may send the code. From an agent or a forwarder, it is a protocol error.</param>
public readonly record struct SessionRule(SessionEnd End, string Reason, bool IsNodesWord = false)
{
    /// <summary>True if a RESET with this code ends the session.</summary>
    public bool IsFinal => End != SessionEnd.None;

    /// <summary>True if refusing a resume with this code ends the session. Other refusals can be retried.</summary>
    public bool IsVerdict => End is SessionEnd.Unknown or SessionEnd.Withdrawn;
}

/// <summary>
/// Defines which errors end a session, for node, agent and <c>forward</c>. After any other error, the session waits for a new leg.
/// </summary>
public static class SessionRules
{
    private static readonly SessionRule Loss = new(SessionEnd.None, "its network path failed");

    /// <summary>What <paramref name="code"/> means.</summary>
    public static SessionRule Of(StreamError code) => Find(code) ?? Loss;

    /// <summary>Maps a tunnel's end to the error code for its legs. The node forwards that code to each session's other end.</summary>
    /// <param name="end">Why the tunnel has ended, as the caller has seen it.</param>
    /// <param name="isAgents">It is an agent's tunnel, and not a forwarder's.</param>
    /// <param name="isAtNode">The caller is the tunnel's node, and not the one who has dialled it.</param>
    public static StreamError OfTunnel(TunnelError end, bool isAgents, bool isAtNode) => Find(end, isAgents, isAtNode) ?? StreamError.EndLost;

    /// <summary>
    /// True if a forwarder's sessions end when their dial fails with <paramref name="failure"/>: its credential is gone, or the versions do not fit.
    /// </summary>
    public static bool IsVerdict(TunnelError failure) => failure.IsRejection() || failure == TunnelError.VersionMismatch;

    /// <summary>Returns null for an unlisted code. A test ensures that all are listed.</summary>
    internal static SessionRule? Find(StreamError code) => code switch
    {
        StreamError.ServiceReset => new(SessionEnd.Reset, "it was reset by the service or the agent. The agent's connection log shows which"),
        StreamError.AccessWithdrawn => new(SessionEnd.Withdrawn, "the server revoked access. See its log for the reason", IsNodesWord: true),
        StreamError.CustomerSuspended => new(SessionEnd.Withdrawn, "the customer is suspended", IsNodesWord: true),
        StreamError.UnknownSession => new(SessionEnd.Unknown, "the agent no longer recognizes the connection"),
        StreamError.ProtocolError or StreamError.FlowControl => new(SessionEnd.Protocol, "a peer on its path violated the protocol"),
        StreamError.IdleTimeout => new(SessionEnd.Limit, "the endpoint's idle timeout expired", IsNodesWord: true),

        StreamError.PathLost => new(SessionEnd.None, "a server on its path stopped or became unreachable", IsNodesWord: true),
        StreamError.PathSilent => new(SessionEnd.None, "a server or the forwarder has stopped responding", IsNodesWord: true),
        StreamError.EndLost => new(SessionEnd.None, "its other end has lost the connection to its server", IsNodesWord: true),
        StreamError.OtherAgent => new(SessionEnd.None, "its endpoint is now served only by a different agent", IsNodesWord: true),
        StreamError.Moved => new(SessionEnd.None, "it was rerouted away from its server"),
        StreamError.None or StreamError.Cancelled or StreamError.Internal or StreamError.TunnelLost or StreamError.SessionBehind => Loss,
        StreamError.UnknownEndpoint or StreamError.TooManyStreams or StreamError.Draining => Loss,
        StreamError.ServiceUnreachable or StreamError.ServiceTimeout => Loss,
        StreamError.DestinationForbidden or StreamError.DestinationRefused or StreamError.DestinationUnreachable or StreamError.DestinationTimeout => Loss,
        _ => null,
    };

    /// <summary>Returns null for an unlisted error. A test ensures that all are listed.</summary>
    internal static StreamError? Find(TunnelError end, bool isAgents, bool isAtNode) => end switch
    {
        // The peer (None) or this side (Disposed) closed on purpose. Sessions survive a node's shutdown, as they survive its crash.
        TunnelError.None => isAtNode ? StreamError.ServiceReset : StreamError.PathLost,
        TunnelError.Disposed => isAtNode ? StreamError.PathLost : StreamError.ServiceReset,
        TunnelError.Draining => StreamError.PathLost,
        TunnelError.Unauthorized => StreamError.AccessWithdrawn,
        // A node asks a forwarder to leave when its token expires, but does not close its tunnel at expiry. So for a forwarder this is an ordinary loss.
        TunnelError.TokenExpired => isAgents ? StreamError.ServiceReset : StreamError.EndLost,
        // An agent's tunnel ends only after it has also waited for a resume, so the agent counts as lost.
        TunnelError.PingTimeout => isAgents ? StreamError.EndLost : StreamError.PathSilent,
        // These errors affect only one tunnel, so its sessions may resume over a new tunnel.
        TunnelError.TransportLost or TunnelError.ProtocolError or TunnelError.Flood or TunnelError.Internal => StreamError.EndLost,
        TunnelError.VersionMismatch or TunnelError.Duplicate or TunnelError.TooManyTunnels or TunnelError.Rebalance => StreamError.EndLost,
        TunnelError.HandshakeTimeout or TunnelError.UnknownTunnel => StreamError.EndLost,
        TunnelError.NodeUnreachable or TunnelError.NodeMissing or TunnelError.NodeIsolated => StreamError.EndLost,
        _ => null,
    };
}

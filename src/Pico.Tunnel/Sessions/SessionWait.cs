using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// How long an end of a session waits for the next leg. Nobody waits long for the dead, because a database holds locks. Pure.
/// <code>
///   the other end has closed its tunnel, or its node has waited for it in vain     5 s
///   a node or a link is lost, or the other end is silent                           60 s from the last sign of life
///   anything else                                                                  not at all: the reset is final
/// </code>
/// </summary>
public static class SessionWait
{
    /// <summary>Outlasts the 40 s for which Kubernetes goes on routing to the pods of a dead machine.</summary>
    public static readonly TimeSpan ForPath = TimeSpan.FromSeconds(60);

    /// <summary>Enough for a forwarder whose connection a gateway has cut.</summary>
    public static readonly TimeSpan ForEnd = TimeSpan.FromSeconds(5);

    /// <summary>The wait after a leg has broken; null if that is final.</summary>
    /// <param name="error">How the leg has broken.</param>
    /// <param name="tunnelEnd">Why this end's own tunnel has ended, if it has.</param>
    /// <param name="silence">For how long that tunnel's node has not been heard.</param>
    /// <param name="isConfirmed">The forwarder is known to have seen this leg's ACCEPT.</param>
    /// <param name="isFirst">It was the session's first leg.</param>
    /// <param name="isAgent">This end is the agent, and not the forwarder.</param>
    public static TimeSpan? After(StreamError error, TunnelError? tunnelEnd, TimeSpan silence, bool isConfirmed, bool isFirst, bool isAgent)
    {
        // A node asks a forwarder to leave when its token expires, but does not close its tunnel for that.
        var isClosedOnPurpose = tunnelEnd is TunnelError.Disposed or TunnelError.Unauthorized || (isAgent && tunnelEnd == TunnelError.TokenExpired);
        var keepAlive = TunnelOptions.Default.PingInterval + TunnelOptions.Default.PingTimeout;
        return error switch
        {
            _ when isFirst && !isConfirmed => null, // the forwarder may not know of the session, and opens another
            StreamError.TunnelLost when !isClosedOnPurpose && silence < ForPath => ForPath - silence,
            StreamError.PathLost or StreamError.Moved => ForPath,
            StreamError.PathSilent => ForPath - keepAlive,
            StreamError.EndLost => ForEnd,
            StreamError.Cancelled when !isConfirmed => ForPath, // the forwarder has given up this try, and not the session
            _ => null,
        };
    }
}

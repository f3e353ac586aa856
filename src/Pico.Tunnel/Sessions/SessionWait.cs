using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// How long an end of a session waits for the next leg, unless <see cref="SessionRules"/> ends it: 60 s from the last sign of life. Pure.
/// The wait is shorter in two cases, where a closed connection suggests a killed process:
/// <code>
///   the forwarder's connection was closed     the agent waits 5 s, because a database keeps a dead client's locks meanwhile
///   the agent's connection was closed         the forwarder waits 10 s from when another agent serves the endpoint
/// </code>
/// </summary>
public static class SessionWait
{
    /// <summary>The default wait. It outlasts the 40 s for which Kubernetes keeps routing to a dead machine's pods.</summary>
    public static readonly TimeSpan ForPath = TimeSpan.FromSeconds(60);

    /// <summary>The agent's wait after the forwarder's connection closes. It suffices to reconnect after a gateway's cut.</summary>
    public static readonly TimeSpan ForEnd = TimeSpan.FromSeconds(5);

    /// <summary>
    /// A node refuses resumes with <c>OtherAgent</c> once another agent has served the endpoint this long. The forwarder then waits this long again.
    /// The sum lets the session's own agent return from an outage that hit both agents.
    /// </summary>
    public static readonly TimeSpan BesideOtherAgent = TimeSpan.FromSeconds(5);

    /// <summary>Returns how long to wait for a new leg, or null if the session ends.</summary>
    /// <param name="error">How the leg has broken.</param>
    /// <param name="tunnelEnd">Why this end's own tunnel has ended, if it has.</param>
    /// <param name="silence">For how long that tunnel's node has not been heard.</param>
    /// <param name="isConfirmed">The forwarder is known to have seen this leg's ACCEPT.</param>
    /// <param name="isFirst">It was the session's first leg.</param>
    /// <param name="isAgent">This end is the agent, and not the forwarder.</param>
    public static TimeSpan? After(StreamError error, TunnelError? tunnelEnd, TimeSpan silence, bool isConfirmed, bool isFirst, bool isAgent)
    {
        var isOwnTunnel = error == StreamError.TunnelLost;
        var code = isOwnTunnel ? SessionRules.OfTunnel(tunnelEnd ?? TunnelError.TransportLost, isAgent, isAtNode: false) : error;
        var keepAlive = TunnelOptions.Default.PingInterval + TunnelOptions.Default.PingTimeout;
        return code switch
        {
            _ when SessionRules.Of(code).IsFinal => null,
            _ when isFirst && !isConfirmed => null, // the forwarder may not know of the session, and opens a new session instead of resuming
            _ when isOwnTunnel => silence < ForPath ? ForPath - silence : null,
            StreamError.EndLost => isAgent ? ForEnd : ForPath - ForEnd, // the agent's node has already waited for about ForEnd
            StreamError.PathSilent => ForPath - keepAlive,
            _ => ForPath,
        };
    }
}

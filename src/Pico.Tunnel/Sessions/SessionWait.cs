using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// How long an end of a session waits for the next leg, unless <see cref="SessionRules"/> ends it: 60 s from the last sign of life. Pure.
/// Two guesses shorten that, since a closed connection may be that of a killed process:
/// <code>
///   the forwarder's connection was closed     the agent waits 5 s, because a database holds locks
///   the agent's connection was closed         the forwarder waits 10 s from when another agent serves the endpoint
/// </code>
/// </summary>
public static class SessionWait
{
    /// <summary>Outlasts the 40 s for which Kubernetes goes on routing to the pods of a dead machine.</summary>
    public static readonly TimeSpan ForPath = TimeSpan.FromSeconds(60);

    /// <summary>Enough for a forwarder whose connection a gateway has cut.</summary>
    public static readonly TimeSpan ForEnd = TimeSpan.FromSeconds(5);

    /// <summary>
    /// A node names another agent once that has served for so long, and the forwarder then waits for as long again.
    /// Together that is enough for an agent that returns from the same outage as the other one.
    /// </summary>
    public static readonly TimeSpan BesideOtherAgent = TimeSpan.FromSeconds(5);

    /// <summary>The wait after a leg has broken; null if that is final.</summary>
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
            _ when isFirst && !isConfirmed => null, // the forwarder may not know of the session, and opens another
            _ when isOwnTunnel => silence < ForPath ? ForPath - silence : null,
            StreamError.EndLost => isAgent ? ForEnd : ForPath - ForEnd, // the agent's node has waited for about so long already
            StreamError.PathSilent => ForPath - keepAlive,
            _ => ForPath,
        };
    }
}
